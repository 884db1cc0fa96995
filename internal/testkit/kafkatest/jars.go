package kafkatest

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// Version is the Kafka version that Start runs by default.
const Version = "4.4.0"

// installTimeout bounds the download, which normally takes seconds.
const installTimeout = 5 * time.Minute

//go:embed pom.xml
var pom []byte

// jars returns the folder with Kafka's jars: $ASSIGNKIT_KAFKA_LIBS, or a folder
// in the user's cache. The first call downloads the jars if necessary. Several
// processes may call this function at once.
var jars = sync.OnceValues(func() (string, error) {
	if _, err := exec.LookPath("java"); err != nil {
		return "", fmt.Errorf("real brokers need Java 25 or newer on the path, such as OpenJDK: %w", err)
	}
	return installed(os.Getenv("ASSIGNKIT_KAFKA_LIBS"), Version)
})

// installed returns a folder with the jars of a Kafka version, and downloads
// them if necessary. It uses dir, or the user's cache if dir is empty.
func installed(dir, version string) (string, error) {
	if dir == "" {
		parent, err := cache()
		if err != nil {
			return "", fmt.Errorf("%w; name a folder for the jars of Kafka %s in ASSIGNKIT_KAFKA_LIBS", err, Version)
		}
		dir = filepath.Join(parent, "kafka-"+version)
	}
	server := filepath.Join(dir, "kafka_2.13-"+version+".jar")
	if _, err := os.Stat(server); err == nil {
		return dir, nil
	}
	if err := install(dir, version); err != nil {
		return "", err
	}
	if _, err := os.Stat(server); err != nil {
		return "", fmt.Errorf("kafka is not in %s, although it was installed there: %w", dir, err)
	}
	return dir, nil
}

// install has Maven copy the jars into a new folder, which becomes dir when it is complete.
func install(dir, version string) error {
	mvn, err := exec.LookPath("mvn")
	if err != nil {
		return fmt.Errorf("real brokers need mvn (Apache Maven) on the path to fetch Kafka %s, or its jars in %s: %w", version, dir, err)
	}
	return fill(dir, func(work string) (string, error) {
		if err := os.WriteFile(filepath.Join(work, "pom.xml"), pom, 0o600); err != nil {
			return "", err
		}
		ctx, cancel := context.WithTimeout(context.Background(), installTimeout)
		defer cancel()
		cmd := exec.CommandContext(ctx, mvn, "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=libs", "-Dkafka.version="+version)
		cmd.Dir = work
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", fmt.Errorf("fetching Kafka %s with mvn: %w\n%s", version, err, strings.TrimSpace(string(out)))
		}
		return filepath.Join(work, "libs"), nil
	})
}
