// Command mutants enables one deliberate bug and prints the first invariant
// violation that the simulation finds. It compiles only with the build overlay
// that TestMutants generates.
package main

import (
	"flag"
	"fmt"
	"log"
	"runtime/debug"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/testkit/faultsim"
)

func main() {
	consumer := flag.Bool("consumer", false, "use the consumer protocol")
	flag.Parse()
	debug.SetGCPercent(800)
	faulty := faultsim.Faulty{
		Member:      func(c *membership.Config) { c.Bug = flag.Arg(0) },
		Coordinator: func(c *coordinator.Config) { c.Bug = flag.Arg(0) },
	}
	var bad *faultsim.Plan
	if *consumer {
		bad = faultsim.FirstBad(faultsim.NewConsumerPlan, 500, faulty)
	} else {
		// The listed seeds find the rarest bugs, and are tried first.
		bad = faultsim.FirstBad(faultsim.NewPlan, 12000, faulty, 162, 175, 363, 1124, 1738, 2950, 9765)
	}
	if bad == nil {
		log.Fatal("no history finds the bug")
	}
	if errs := bad.Run(faultsim.Faulty{}, false).Faults(); len(errs) > 0 {
		log.Fatalf("seed %d also fails without the bug: %v", bad.Seed, errs[0])
	}
	fmt.Printf("seed %d: %v", bad.Seed, bad.Run(faulty, false).Faults()[0])
}
