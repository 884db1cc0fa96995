package kafkatest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
)

// archive returns the path of the JVM's class data sharing archive in the
// user's cache, or "" if the path cannot be determined. The archive cuts
// start-up CPU time by half for a broker and by a third for tools. The first
// broker that shuts down cleanly writes the archive. A JVM ignores an
// incompatible archive.
var archive = sync.OnceValue(func() string {
	dir, err := cache()
	if err != nil {
		return ""
	}
	libs, err := jars()
	if err != nil {
		return "" // Start reports this error
	}
	version, err := exec.Command("java", "-version").CombinedOutput()
	if err != nil {
		return ""
	}
	key := sha256.Sum256(append(version, libs...))
	return filepath.Join(dir, fmt.Sprintf("kafka-%s-%x.jsa", Version, key[:6]))
})

// archived reports whether the archive exists.
func archived() bool {
	_, err := os.Stat(archive())
	return err == nil
}

// share returns the JVM options that use the archive, if it exists. JVM
// warnings go to standard error, because tests parse the tools' output.
func share() []string {
	args := []string{"-Xshare:auto", "-Xlog:disable", "-Xlog:all=warning:stderr"}
	if archived() {
		args = append(args, "-XX:SharedArchiveFile="+archive())
	}
	return args
}

// archives returns the JVM options that make a broker write the class archive
// on exit, if the archive is missing. Several brokers may do that at once, so
// each writes a temporary file, which [broker.keep] renames.
func (b *broker) archives() []string {
	if b.id != 0 || b.otherClasses || archive() == "" || archived() {
		b.dump = ""
		return nil
	}
	b.dump = fmt.Sprintf("%s.%s", archive(), uuid())
	return []string{"-XX:ArchiveClassesAtExit=" + b.dump}
}

// keep moves a newly written archive into place. It ignores failures.
func (b *broker) keep() {
	if b.dump != "" && os.Rename(b.dump, archive()) != nil {
		_ = os.Remove(b.dump)
	}
}
