# Shorthand for the steps of .ci/run, which is the only recipe.

TAGS ?= hashicorpmetrics
FUZZ_SECONDS ?= 30
BENCH_FLAGS ?= --quick
PLATFORMS ?=

.PHONY: all packages all-packages screenshots vuln build release test race fuzz lint generate reference names docs e2e bench ci quick demo clean

all: build

# build puts the four programs into bin/ as plain "go build" makes them. Without cgo, dengbei-signer only says that it needs it.
build:
	CGO_ENABLED=0 go build -trimpath -o bin/ ./cmd/...

# release is build with the metrics of the Raft log store, which needs the tag.
release:
	CGO_ENABLED=0 go build -trimpath -tags $(TAGS) -o bin/ ./cmd/...

# packages puts a Debian package and an RPM into dist/, for this machine or for PLATFORMS.
packages:
	deploy/packages/build dist $(PLATFORMS)

# all-packages is for a release: every platform, and the archive for Windows.
all-packages:
	deploy/packages/build dist amd64 arm64 loong64 windows

# screenshots puts a picture of every page of the console into dist/.
screenshots:
	DENGBEI_E2E=1 DENGBEI_SCREENSHOTS=$(CURDIR)/dist/screenshots go test -tags e2e -count=1 -timeout 30m ./deploy/e2e -run '^(TestConsole|TestStart|TestImportInBrowser)$$'

test:
	go test ./...

race docs e2e demo:
	bash .ci/run $@

# fuzz runs each target for FUZZ_SECONDS; the step of .ci/run alone divides three minutes among them.
fuzz:
	DENGBEI_FUZZ_SECONDS=$(FUZZ_SECONDS) bash .ci/run fuzz

# bench measures, a minute for each program; the step of .ci/run only looks whether they work. BENCH_FLAGS= takes all the data.
bench:
	go run ./deploy/bench/backup $(BENCH_FLAGS)
	go run ./deploy/bench/restore $(BENCH_FLAGS)
	go run ./deploy/bench/index $(BENCH_FLAGS)
	go run ./deploy/bench/registry $(BENCH_FLAGS)
	go run ./deploy/bench/replication $(BENCH_FLAGS)
	go run ./deploy/bench/path $(BENCH_FLAGS)
	go run ./deploy/bench/growth $(BENCH_FLAGS)
	go run ./deploy/bench/holdings $(BENCH_FLAGS)
	go run ./deploy/bench/features $(BENCH_FLAGS)
	go run ./deploy/bench/fulltext $(BENCH_FLAGS)
	go run ./deploy/bench/rehearsal $(BENCH_FLAGS)

lint:
	bash .ci/run vet format lint

# generate rewrites the *.pb.go files from their proto files.
generate:
	go tool -modfile=.ci/tools/go.mod buf generate --config .ci/buf.yaml --template .ci/buf.gen.yaml

# reference rewrites the pages on commands, configuration and rights from what the programs print, and those on the data directory and stored messages.
reference:
	go run ./.ci/docscheck -write
	go test ./node/internal/host/datadir -update
	go test ./node/internal/archtest -run '^TestFormatPagesDefineStoredMessages$$' -write-messages

# names rewrites the list of exported Go names.
names:
	go test ./node/internal/archtest -run '^TestExportedNamesAreListed$$' -write-names

vuln:
	bash .ci/vuln

ci:
	bash .ci/run

quick:
	bash .ci/run --quick

clean:
	rm -rf bin dist
