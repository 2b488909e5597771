//go:build e2e

package compat

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// observer gives inputs to one build, and notes the outcomes.
type observer struct {
	*testNetwork
	outcomes

	centre     *network.Centre
	source     string // directory of the inputs
	registered []registeredInput
}

// registeredInput is a record, and the input that it came from.
type registeredInput struct {
	input
	number string
}

func observe(t *testing.T, b build, in inputs) outcomes {
	o := &observer{outcomes: outcomes{}, source: t.TempDir()}
	specs := loneCity()
	specs[0].Bare, specs[0].More = true, fmt.Sprintf("import: {folders: [%q]}\n", o.source)
	o.testNetwork = startReleased(t, b, specs)
	o.centre = o.Centres[0]
	o.run(o.centre, nil, "registrant", "add", o.centre.Code+"/laodong", "--name", "某县劳动局", "--fonds", unitFonds, "--out", o.Path("unit"))

	o.deliver(in.deliveries)
	delivered := o.listItems(o.registered)
	o.restoreRecords(restoredWithAll, "--all")
	o.restoreRecords(restoredWithFonds, "--fonds", unitFonds)
	o.restoreItems(delivered)

	all := delivered
	for _, source := range in.imports {
		all = append(all, o.listItems(o.runImport(source))...)
	}
	o.listDue(all)
	o.printPages(o.listItems(o.runImport(in.scans)))
	o.centre.Stop(t)

	o.packZIPs(in.folders)
	o.dumpZIPs(in.folders)

	t.Logf("%s has registered %d records with %d items", b.name, len(o.registered), len(all))
	return o.outcomes
}

// place writes an input to a folder, and returns that.
func (o *observer) place(in input) string {
	dir := filepath.Join(o.source, in.folder())
	in.files.write(o.t, dir)

	return dir
}

// asUnit adds the flags with which the unit gives a command.
func (o *observer) asUnit(args ...string) []string {
	return append(args, "--config", o.centre.File, "--credential", o.Path("unit"))
}

// try gives a command that may fail, and notes its exit code.
func (o *observer) try(s subject, args ...string) (printed json.RawMessage, ok bool) {
	out, err := output("", o.Programs.Dengbei, append(args, "--json")...)

	code := 0
	if exit, failed := errors.AsType[*exec.ExitError](err); failed {
		code = exit.ExitCode()
		if testing.Verbose() {
			o.t.Logf("%s: %v", s, err)
		}
	} else {
		check(o.t, err)
	}
	o.note(s, "exit code", fmt.Sprint(code))

	return json.RawMessage(out), code == 0
}

func (o *observer) until(what string, done func(context.Context) error) {
	o.t.Helper()
	network.Until(o.t, 5*time.Minute, what, done)
}
