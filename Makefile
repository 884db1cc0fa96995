# PKG and BENCH select the package and the benchmarks for the target bench. BASE
# is the commit that it compares with.
PKG ?= ./strategies/sticky
BENCH ?= Assign/half/topics=100$$
BASE ?= origin/main
COUNT ?= 6
# QUICK selects the packages of the edit loop. It leaves out the suites that
# search for faults, the tests that wait on real time, and the kits for users'
# tests.
QUICK ?= $(shell go list ./consumer/... ./strategy/... ./strategies/... ./callbacks/... ./internal/group/... ./internal/host/... | \
	grep -vE '/(suites/.*|saramagroup|sentinel|consumertest|strategytest)$$') \
	$(addprefix ./consumer/internal/suites/,assignors delivery lifecycle rebalances)
# MUTATE selects the packages of the target mutate: the core, or else PKG if it
# was given.
CORE = ./strategy ./strategies/range ./strategies/roundrobin ./strategies/rules ./strategies/sticky ./callbacks \
	./simulation ./bench ./consumer/saramawrap
MUTATE = $(if $(filter file,$(origin PKG)),$(CORE),$(PKG))

.PHONY: quick test e2e lint check bench mutate

# Without debug information, linking is a third faster.
quick:
	@go test -short -vet=off -ldflags=-w $(QUICK)

test:
	go test ./...

e2e:
	go test -tags e2e ./...

lint:
	.ci/run formatted conventions tidy vet lint python_lint api

check:
	.ci/run

bench:
	internal/measure/compare '$(BASE)' '$(PKG)' '$(BENCH)' '$(COUNT)'

# Gremlins would also mutate the subfolders of a package.
mutate:
	set -e; for package in $(MUTATE); do \
		go run github.com/go-gremlins/gremlins/cmd/gremlins@v0.6.0 unleash \
			--timeout-coefficient 10 --invert-logical --exclude-files / "$$package"; \
	done
