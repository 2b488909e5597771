package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"dengbei/node/durable"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/replication/carrier"
)

// makeImage turns the medium's directory into an ISO 9660 image with Rock Ridge and Joliet names, and reads every file back from it.
func (m *medium) makeImage(ctx context.Context, written carrier.Carrier, image string) error {
	work, name := filepath.Split(m.dir)
	err := xorriso(ctx, work, filepath.Base(image), "-compliance", "joliet_long_paths", "-as", "mkisofs", "-iso-level", "3", "-r", "-J", "-joliet-long",
		"-V", strings.ReplaceAll(written.Number, "-", "_"), "-o", filepath.Base(image), name)
	if err != nil {
		return err
	}
	size, err := carrier.Flush(image)
	m.contents.ImageBytes = size
	if err == nil && size > m.capacity {
		err = fmt.Errorf("the image has %d bytes, more than the disc: write again with a lower capacity", size)
	}
	if err = errors.Join(err, os.RemoveAll(m.dir)); err != nil {
		return err
	}
	err = xorriso(ctx, work, name, "-osirrox", "on", "-indev", "stdio:"+filepath.Base(image), "-chmod_r", "u+w", "/", "--", "-extract", "/", name, "-rollback_end")
	if err != nil {
		return err
	}
	r, err := m.read(ctx, m.dir)
	if err == nil && (len(r.Faults) > 0 || r.Carrier.List != written.List) {
		err = fmt.Errorf("image of %s: %w: %s", written.Number, errDamaged, strings.Join(r.Faults, "; "))
	}
	return err
}

// Image implements [nodepb.OfflineSetsServer]. A readable image stays at the node: it has everything, without any request for use.
func (s Server) Image(req *nodepb.ImageRequest, stream nodepb.OfflineSets_ImageServer) error {
	v, err := s.stock(stream.Context())
	if err != nil {
		return err
	}
	e := v.all.Find(req.GetNumber())
	if e == nil || e.Kind != carrier.Encrypted || v.outdated[e.Number] {
		return fmt.Errorf("a current, encrypted image of %.80q: %w", req.GetNumber(), rpc.ErrNotFound)
	}
	f, err := os.Open(e.Contents.Image)
	if err != nil {
		return fmt.Errorf("image of %s (%v): %w", e.Number, err, rpc.ErrNotFound)
	}
	defer f.Close()
	return call.SendFile(stream, func(w io.Writer) error { _, err := io.Copy(w, f); return err })
}

func deleteImage(e *carrier.Entry) error {
	if err := os.Remove(e.Contents.Image); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return durable.SyncExportDir(filepath.Dir(e.Contents.Image))
}
