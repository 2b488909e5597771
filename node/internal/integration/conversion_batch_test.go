package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/conversion"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
)

// Each of these programs waits while a file lies beside it. The validator gives the number of its files as its version.
const (
	pausedScript    = "#!/bin/sh\nwhile [ -e \"$0.paused\" ]; do sleep 0.05; done\n"
	converterScript = pausedScript + "cp source.pdf document.pdf"
	validatorScript = pausedScript + `shift 8
echo "<report><buildInformation><releaseDetails version='$#'/></buildInformation><jobs>"
for name; do
	verdict="<validationReport isCompliant='true'/>"
	grep -q invalid "$name" && verdict="<validationReport><details><rule clause='6.1'/></details></validationReport>"
	echo "<job><item><name>$name</name></item>$verdict</job>"
done
echo "</jobs></report>"`
)

// batchRun is a centre that has begun to convert a record of four PDF files. The second cannot be read, and the third gives an invalid result.
type batchRun struct {
	leftovers
	converter, validator string
}

func newBatchRun(t *testing.T) batchRun {
	chunktest.Long(t)
	if runtime.GOOS != "linux" {
		t.Skip("converters run on Linux only")
	}

	dir := t.TempDir()
	b := batchRun{converter: filepath.Join(dir, "gs"), validator: filepath.Join(dir, "verapdf")}
	must(t, os.WriteFile(b.converter, []byte(converterScript), 0o700), os.WriteFile(b.validator, []byte(validatorScript), 0o700))
	c := newTestCentre(t, func(cfg *config.Config) {
		cfg.Viewer.Timeout = 5 * time.Minute
		cfg.Conversion = config.Conversion{Ghostscript: b.converter, VeraPDF: b.validator}
	})

	pdf := func(comment string) string { return string(structuretest.DrawnPDF("72 72 m 523 770 l S % " + comment)) }
	id := c.Submitted(t, intake.Record{Title: "图纸", Form: "folder"}, map[string]string{
		"a.pdf": pdf("三号高地"), "b.pdf": "%PDF-1.7\n%%EOF\n", "c.pdf": pdf("invalid"), "d.pdf": pdf("last"),
	})
	must(t, c.Pipeline.Inspect(t.Context(), id), c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil))
	c.Register(t)
	c.ListItems(t)
	c.Catalogued(t)
	b.purging = purging{c.Centre, t, c.RecordsOf(t, id)[0]}

	must(t, errorOf(b.server().Start(c.Caller(t, "registrar", identity.Registrar), &nodepb.StartConversionRequest{All: true})))
	return b
}

func (b batchRun) server() conversion.Server { return conversion.Server{Service: b.Conversion} }

func (b batchRun) run() *nodepb.ConversionRun {
	run, err := b.server().Show(b.Caller(b.t, "registrar", identity.Registrar), &nodepb.ShowConversionRequest{})
	must(b.t, err)
	return run
}

func (b batchRun) pause(program string) (resume func()) {
	must(b.t, os.WriteFile(program+".paused", nil, 0o600))
	return func() { must(b.t, os.Remove(program+".paused")) }
}

// work runs the job until stop is called.
func (b batchRun) work() (stop func()) {
	ctx, cancel := context.WithCancel(b.t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = b.Conversion.Jobs()[0].Run(ctx) // the run shows the outcome
	}()

	stop = func() { cancel(); <-done }
	b.t.Cleanup(stop)
	return stop
}

func (b batchRun) await(what string, done func() bool) {
	b.t.Helper()
	for deadline := time.Now().Add(10 * time.Minute); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) || b.run().GetState() == "done" {
			b.t.Fatalf("waiting for %s: the run is %v", what, b.run())
		}
	}
}

func (b batchRun) hasWorkFile(elem ...string) bool {
	_, err := os.Stat(datadir.ConversionWork.Path(b.Config, elem...))
	return err == nil
}

func (b batchRun) awaitWorkFile(elem ...string) {
	b.await(filepath.Join(elem...), func() bool { return b.hasWorkFile(elem...) })
}

// outcomes waits for all items, and returns the failures, and the validator's version in the note of each result.
func (b batchRun) outcomes() (failures, versions string) {
	b.await("all items", func() bool { return b.run().GetPending()+b.run().GetFailed() == 4 && !b.hasWorkFile() })
	for _, f := range b.run().GetFailures() {
		failures += strings.TrimPrefix(f.GetItem(), b.rec.GetNumber()) + " " + f.GetReason() + " "
	}

	byName := map[string]string{}
	for _, s := range b.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Received}}) {
		sub, _, err := b.Quarantine.Submission(s.ID)
		must(b.t, err)
		_, validation, _ := strings.Cut(fmt.Sprint(sub.Records[0].Metadata), "经 veraPDF ")
		version, _, _ := strings.Cut(validation, " ")
		byName[sub.Records[0].Files[0].Path] += version
	}
	return strings.TrimSpace(failures), fmt.Sprint(byName)
}

func TestResultsAreValidatedTogether(t *testing.T) {
	b := newBatchRun(t)
	b.work()

	failures, versions := b.outcomes()
	wantEqual(t, "the failures", failures, "-0002 damaged -0003 pdfa")
	wantEqual(t, "the files in the validator's run", versions, "map[a.pdf:3 d.pdf:3]")
}

func TestAnInterruptedBatchLosesNoItem(t *testing.T) {
	b := newBatchRun(t)
	resume := b.pause(b.validator)
	stop := b.work()
	b.awaitWorkFile("validator")
	stop()
	if run := b.run(); run.GetPending()+run.GetFailed() > 0 || b.hasWorkFile() {
		t.Errorf("the run is %v; want no item noted, and no working files", run)
	}

	resume()
	b.work()
	failures, versions := b.outcomes()
	wantEqual(t, "the failures", failures, "-0002 damaged -0003 pdfa")
	wantEqual(t, "the files in the validator's runs", versions, "map[a.pdf:1 d.pdf:2]")
}

func TestAStopKeepsWhatIsConverted(t *testing.T) {
	b := newBatchRun(t)
	resume := b.pause(b.validator)
	b.work()
	b.awaitWorkFile("validator")
	must(t, errorOf(b.server().Stop(b.Caller(t, "registrar", identity.Registrar), &nodepb.StopConversionRequest{})))
	resume()

	_, versions := b.outcomes()
	wantEqual(t, "the results", versions, "map[a.pdf:3 d.pdf:3]")
}

func TestAPurgeWaitsForAResultThatIsNewerThanItsOrder(t *testing.T) {
	b := newBatchRun(t)
	resumeConverter, resumeValidator := b.pause(b.converter), b.pause(b.validator)
	b.work()
	b.awaitWorkFile("converter", "comments.ps")
	b.FinishPurge(t, b.Block(t, b.rec.GetNumber()))
	must(t, errorOf(b.Purge.Jobs()[1].Run(t.Context())))
	b.Catalogued(t)

	resumeConverter()
	b.awaitWorkFile("validator")
	if b.searchAgain(); b.show().GetState() == "done" {
		t.Errorf("the purge is done, and has left %v", b.filesWith("三号高地"))
	}

	resumeValidator()
	failures, _ := b.outcomes()
	wantEqual(t, "the failures", failures, "-0001 withdrawn -0002 withdrawn -0003 withdrawn -0004 withdrawn")
	b.searchAgain()
	wantEqual(t, "the purge", b.show().GetState(), "done")
	wantEqual(t, "files with its content", len(b.filesWith("三号高地")), 0)
}
