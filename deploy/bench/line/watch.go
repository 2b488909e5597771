package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
)

const (
	sampleEvery = 10 * time.Second
	giveUpAfter = 6 * time.Hour
)

// holder is the progress of one copy.
type holder struct {
	*network.Centre
	bytes       int64
	grew        time.Time
	pause, took time.Duration // the longest without new bytes; until it confirmed the copy
}

func (h *holder) sample(began time.Time) {
	if h.took > 0 {
		return
	}
	var size int64
	_ = filepath.WalkDir(h.Config.Path("held"), func(_ string, e fs.DirEntry, err error) error {
		if err == nil {
			if info, err := e.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil // files are renamed meanwhile
	})
	if h.pause = max(h.pause, time.Since(h.grew)); size > h.bytes {
		h.bytes, h.grew = size, time.Now()
	}
	if size >= *megabytes*1e6 && logged("off-site copy confirmed", h.Centre) > 0 {
		h.took = time.Since(began)
	}
}

func logged(text string, centres ...*network.Centre) (count int) {
	for _, c := range centres {
		log, _ := os.ReadFile(c.LogFile()) // without it no copy is ever confirmed
		count += bytes.Count(log, []byte(text))
	}
	return count
}

// delivered returns the bytes that have come over the line from the leader.
func delivered(ctx context.Context) (float64, error) {
	var links [1]struct {
		Stats64 struct{ RX struct{ Bytes float64 } }
	}
	out, err := exec.CommandContext(ctx, "ip", "-json", "-statistics", "link", "show", "tap0").Output()
	err = errors.Join(err, json.Unmarshal(out, &links))
	return links[0].Stats64.RX.Bytes, err
}

// register returns the seconds from the start of `dengbei submit` to the record's number.
func register(ctx context.Context, n *network.Network, at *network.Centre) (float64, error) {
	file, began := n.Path("notice.txt"), time.Now()
	err := os.WriteFile(file, []byte(began.String()), 0o600)
	if err == nil {
		err = n.CLI(ctx, nil, "submit", file, "--wait", "registered", "--config", at.File, "--credential", n.Path("registrants", at.Code))
	}
	return time.Since(began).Seconds(), err
}

func watch(ctx context.Context, n *network.Network, r *report.Report) error {
	began := time.Now()
	holders := []*holder{{Centre: n.Centres[1], grew: began}, {Centre: n.Centres[2], grew: began}}
	before, err := delivered(ctx)
	var registrations []float64
	for ticks := time.Tick(sampleEvery); err == nil && min(holders[0].took, holders[1].took) == 0; {
		if time.Since(began) > giveUpAfter {
			return fmt.Errorf("the copies are not complete after %s", giveUpAfter)
		}
		var took float64
		took, err = register(ctx, n, n.Centres[1])
		registrations = append(registrations, took)
		<-ticks
		holders[0].sample(began)
		holders[1].sample(began)
		fmt.Fprintf(os.Stderr, "%.0f s: %d and %d MB; a registration took %.1f s\n", time.Since(began).Seconds(), holders[0].bytes/1e6, holders[1].bytes/1e6, took)
	}
	after, unread := delivered(ctx)
	if err := errors.Join(err, unread); err != nil {
		return err
	}
	add := func(name string, value float64, unit string) { r.Add(report.Row{Name: name, Ours: value, Unit: unit}) }
	add("share of the line, with headers", 100*(after-before)*8/lineBitsPerSecond/time.Since(began).Seconds(), "%")
	add("sent over the line", (after-before)/1e6, "MB")
	for _, h := range holders {
		add("copy at "+h.Code, h.took.Seconds(), "s")
		add("longest time between samples with new bytes at "+h.Code, h.pause.Seconds(), "s")
	}
	slices.Sort(registrations)
	add("registration elsewhere, median", registrations[len(registrations)/2], "s")
	add(fmt.Sprint("registration elsewhere, slowest of ", len(registrations)), slices.Max(registrations), "s")
	add("elections after the founding", float64(logged("election won", n.Centres...)-1), "elections")
	return nil
}
