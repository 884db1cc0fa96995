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
// The one consumer setting that it reads is isolation.level=read_committed, for
// Sarama's consumers and package saramagroup. Package consumer reads committed
// records anyway, unless the program sets ReadUncommitted.
//
// docs/assignctl/connect.md lists the settings, and the main differences from
// Java.
//
// # Further differences from Java
//
//   - These are unsupported: Java classes such as callback handlers, config
//     providers, OAuth assertions, cloud metadata services, delegation tokens,
//     PKCS11, separate JAAS files, and ssl.crl.location.
//   - A misspelled security setting is an error, unless the correct one is also
//     present.
//   - The file may be UTF-8, ISO 8859-1, or UTF-16 with a byte order mark. Java
//     reads only ISO 8859-1, so write µ as \u00b5 in a shared file.
//   - A credential keeps pasted no-break spaces and invisible characters, with
//     a warning. Elsewhere they do no harm.
//   - A PKCS12 store may hold only one key, which must use the store's
//     password.
//   - Only TLS 1.2 and 1.3 are supported. Go chooses the TLS 1.3 cipher suites
//     itself.
//
// # Files of librdkafka
//
// Backslashes in credentials and paths are literal. In a file with
// sasl.jaas.config or ssl.truststore.*, Java's escapes apply and certificates
// are verified. Java's settings take precedence.
//
// # OAuth tokens
//
// A token from an endpoint is renewed after 80% of its lifetime, which comes
// from expires_in or else from the JWT. If the endpoint fails or hangs, the old
// token is used until it expires, with a warning on the default slog logger.
package clientprops
