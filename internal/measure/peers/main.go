// Command peers compares the speed, balance and stickiness of assignkit's
// assignors with those of other libraries. It checks every assignment with
// [strategy.Validate], scores it with [strategy.Measure], and prints a Markdown
// table. Run it from the repository's root:
//
//	go -C internal/measure/peers run .
//
// Each Go peer runs in a child process, which exits if a call takes too long.
// Java's assignors share one JVM. README.md explains the method and how to add
// a peer.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"syscall"
)

func main() {
	log.SetFlags(0)
	runIfChild(all(nil))

	quick := flag.Bool("quick", false, "measure a few small groups, only to see that everything works")
	locality := flag.Bool("locality", false, "count rack-local partitions and moves while partition leaders move")
	flag.Parse()
	if flag.NArg() > 0 || *quick && *locality {
		log.Print("usage: peers [-quick | -locality]")
		os.Exit(2)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	table, err := run(ctx, *quick, *locality)
	stop()
	if err != nil {
		log.Fatal("peers: ", err)
	}
	fmt.Print(table)
}

func run(ctx context.Context, quick, locality bool) (table string, err error) {
	java := &javaLibrary{racks: locality}
	defer java.close()
	if err := java.open(ctx); err != nil {
		return "", fmt.Errorf("java: %w", err)
	}
	if locality {
		return compareLocality(ctx, java)
	}

	cases := gridCases()
	if quick {
		cases = quickCases()
	}
	cooperative := slices.DeleteFunc(all(java), func(p Peer) bool { return !p.Cooperative })
	return compareTimes(ctx, cases, cooperative)
}
