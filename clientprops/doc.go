// Package clientprops reads the client.properties file of a Java Kafka client,
// or a librdkafka or kcat configuration file, and returns its brokers and a
// sarama.Config with the same connection settings.
//
// It reads bootstrap.servers, client.id, security.protocol and the ssl.* and
// sasl.* settings: PEM, PKCS12 and JKS stores, and the SASL mechanisms PLAIN,
// SCRAM, GSSAPI (Kerberos) and OAUTHBEARER. It ignores other settings, such as
// those of consumers and producers. A security setting that works only in Java
// causes [ErrUnsupported]. Errors contain no passwords, keys or tokens.
//
// docs/assignctl/connect.md lists the settings and the differences from Java.
package clientprops
