# PKG and BENCH select the packages and benchmarks for the bench and mutate
# targets. BASE is the commit that bench compares with.
PKG ?= ./strategies/sticky
BENCH ?= Assign/half/topics=100$$
BASE ?= origin/main
COUNT ?= 6

.PHONY: test lint check bench mutate

test:
	go test ./...

lint:
	.ci/run formatted width tidy vet lint python_lint api

check:
	.ci/run

bench:
	bench/compare '$(BASE)' '$(PKG)' '$(BENCH)' '$(COUNT)'

mutate:
	go run github.com/go-gremlins/gremlins/cmd/gremlins@v0.6.0 unleash --timeout-coefficient 10 '$(PKG)'
