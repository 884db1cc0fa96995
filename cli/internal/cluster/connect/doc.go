// Package connect connects commands to a Kafka cluster. It defines the
// connection flags that all commands share, reads profiles, and returns either
// a connected client or an error that suggests a fix.
//
// It covers broker addresses, TLS, SASL and timeouts. Commands send their own
// requests with the [Client], and pass failures to [Client.Explain].
//
// A profile in the configuration file can set everything that the flags can.
// Paths in it are relative to that file:
//
//	profiles:
//	  production:
//	    brokers: [kafka-1.example:9093, kafka-2.example:9093]
//	    tls: {ca: ca.pem, cert: me.pem, key: me.key, server_name: kafka.example} # or true
//	    sasl: {mechanism: SCRAM-SHA-512, user: billing, password_file: password} # or token_file
//	    timeout: 5s
//	    kafka_version: 3.6.0
//
// The --command-config flag names a Kafka client properties file to use instead
// of a profile. Package clientprops reads that file.
//
// Passwords and tokens come from the environment or from files, never from the
// command line or the configuration file. They never appear in errors or other
// output; see [Secret].
package connect
