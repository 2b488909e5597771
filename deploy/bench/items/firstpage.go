package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"image"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/image/tiff"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/item"
)

const (
	fillerBytes = 10_000_000
	fillerTexts = 20
)

// viewedFiles come first in the record, so they are its first items.
var viewedFiles = []string{"a-1.pdf", "a-2.pdf"}

// firstPage registers one large record at a real node, and measures how long its unit waits for the first page of two of its items.
func firstPage(ctx context.Context, f *flags, dir string, r *report.Report) (err error) {
	folder, data := filepath.Join(dir, "delivery"), filepath.Join(dir, "network")
	if err := errors.Join(writeDelivery(folder, f.record), os.Mkdir(data, 0o700)); err != nil {
		return err
	}
	programs := network.Programs{}
	if programs.Dengbei, err = process.Dengbei(ctx, f.dengbei, dir); err != nil {
		return err
	}
	n, err := network.Open(ctx, programs, []network.Spec{{Code: "330100", Name: "杭州市", Timing: "wan", Voter: true}}, data)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Stop()) }()
	centre := n.Centres[0]
	number, err := registerAndRequest(ctx, n, folder)
	if err != nil {
		return err
	}
	_, peak, err := process.MemoryOf(centre.PID())
	if err != nil {
		return err
	}
	r.Note("one record of %d MB; goals: first page within 1 s, node at most 400 MB. The viewer's worker is a process of its own", f.record)
	r.Add(report.Row{Name: "large record: peak memory of the node", Ours: process.MiB(peak), Unit: "MiB"})

	if err := errors.Join(centre.End(), centre.Again(ctx), process.Evict(centre.Config.Path("repositories"))); err != nil {
		return err
	}
	unit, err := centre.Registrant.Client(ctx)
	if err != nil {
		return err
	}
	for i, name := range []string{"first page after a restart", "first page of another item"} {
		before, err := process.Traffic(centre.PID())
		if err != nil {
			return err
		}
		began := time.Now()
		page, err := unit.Viewer.RecordPage(ctx, &nodepb.RecordPageRequest{Number: number, Path: viewedFiles[i]})
		took := time.Since(began)
		if err != nil || len(page.GetJpeg()) == 0 {
			return errors.Join(err, fmt.Errorf("no page of %s: %s", viewedFiles[i], page.GetDetail()))
		}
		after, err := process.Traffic(centre.PID())
		if err != nil {
			return err
		}
		r.Add(report.Row{Name: name, Ours: took.Seconds() * 1000, Unit: "ms"})
		r.Add(report.Row{Name: name + ": read and written", Ours: process.MiB(after - before), Unit: "MiB"})
	}
	return nil
}

// writeDelivery writes the files that are viewed, and megabytes that no two files share: a few random texts, the worst case for the index,
// and scans.
func writeDelivery(folder string, megabytes int) error {
	if err := os.Mkdir(folder, 0o700); err != nil {
		return err
	}
	for _, name := range viewedFiles {
		if err := os.WriteFile(filepath.Join(folder, name), structuretest.TextPDF("关于退休的批复 "+name), 0o600); err != nil {
			return err
		}
	}
	random, scan := rand.NewChaCha8([32]byte{}), image.NewGray(image.Rect(0, 0, 2500, fillerBytes/2500))
	for i := range megabytes * 1_000_000 / fillerBytes {
		_, _ = random.Read(scan.Pix) // it never fails
		var content bytes.Buffer
		name := fmt.Sprintf("b-%05d.tif", i)
		if i < fillerTexts {
			name = fmt.Sprintf("b-%05d.txt", i)
			for line := range slices.Chunk(scan.Pix[:fillerBytes*3/4], 57) {
				content.WriteString(base64.StdEncoding.EncodeToString(line) + "\n")
			}
		} else if err := tiff.Encode(&content, scan, nil); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(folder, name), content.Bytes(), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// registerAndRequest submits a folder, waits until its text is indexed, and has a request for the viewed items approved.
func registerAndRequest(ctx context.Context, n *network.Network, folder string) (number string, err error) {
	centre := n.Centres[0]
	defer centre.AcceptScans(ctx)()
	asUnit := func(args ...string) []string {
		return append(args, "--node", centre.Config.Peer.Listen, "--credential", n.Path("registrants", centre.Code))
	}
	if err := n.CLI(ctx, nil, asUnit("submit", folder)...); err != nil {
		return "", err
	}
	for deadline := time.Now().Add(time.Hour); number == ""; time.Sleep(200 * time.Millisecond) {
		var found struct {
			Items       []struct{ Record string }
			PendingText int `json:"pending_text"`
		}
		if err := n.CLI(ctx, &found, asUnit("item", "list", "--text", "批复")...); err != nil || time.Now().After(deadline) {
			return "", errors.Join(err, errors.New("the record's text is not indexed"))
		}
		if len(found.Items) > 0 && found.PendingText == 0 {
			number = found.Items[0].Record
		}
	}
	request := []string{"use", "request", "--purpose", "测量"}
	for i := range viewedFiles {
		request = append(request, item.ID{Record: number, Ordinal: i + 1}.String())
	}
	var use struct{ ID string }
	if err := n.CLI(ctx, &use, asUnit(request...)...); err != nil {
		return "", err
	}
	return number, n.CLI(ctx, nil, "use", "approve", use.ID, "--config", centre.File)
}
