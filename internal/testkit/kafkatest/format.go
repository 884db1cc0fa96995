package kafkatest

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// format creates each broker's data folder by copying a folder that Kafka has
// formatted. Each copy gets the right cluster, node and directory ids.
func (c *Cluster) format() error {
	blank, err := c.blank()
	if err != nil {
		return err
	}
	cluster := uuid()
	for _, b := range c.brokers {
		if err := os.CopyFS(b.path("data"), os.DirFS(blank)); err != nil {
			return err
		}
		meta := fmt.Appendf(nil, "version=1\ncluster.id=%s\nnode.id=%d\ndirectory.id=%s\n", cluster, b.id, uuid())
		if err := os.WriteFile(filepath.Join(b.path("data"), "meta.properties"), meta, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// blank returns a data folder that Kafka has formatted for the cluster's
// release and users. Formatting needs a JVM, so the result is cached. Several
// processes may call blank at once.
func (c *Cluster) blank() (string, error) {
	dir, err := cache()
	if err != nil {
		dir = c.dir
	}
	key := sha256.Sum256(fmt.Append(nil, c.libs, c.scram()))
	blank := filepath.Join(dir, fmt.Sprintf("kafka-blank-%x", key[:6]))
	if _, err := os.Stat(blank); err == nil {
		return blank, nil
	}
	return blank, fill(blank, func(work string) (string, error) {
		b := *c.brokers[0]
		b.dir = work
		plain := *c
		plain.config.Properties = nil // the storage tool would start any plugins that the properties name
		if err := plain.writeProperties(&b); err != nil {
			return "", err
		}
		args := append([]string{"format", "-t", uuid(), "-c", b.path("server.properties")}, c.scram()...)
		_, err := c.Tool(c.t.Context(), "kafka.tools.StorageTool", args...)
		return b.path("data"), err
	})
}

// uuid returns a random UUID in Kafka's format. It never begins with a dash,
// which would look like an option.
func uuid() string {
	for random := make([]byte, 16); ; {
		_, _ = rand.Read(random) // never fails
		if id := base64.RawURLEncoding.EncodeToString(random); !strings.HasPrefix(id, "-") {
			return id
		}
	}
}
