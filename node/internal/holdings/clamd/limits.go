package clamd

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"sync"
	"time"

	"dengbei/registry/inspection/fournature"
)

// probeDepth is beyond any daemon's MaxRecursion, which is 17 unless it was raised.
const probeDepth = 128

// probeValid is for how long a good answer counts. The daemon logs each probe as a finding.
const probeValid = time.Hour

// probe is a harmless archive that no daemon unpacks to its end.
var probe = sync.OnceValue(func() []byte {
	content := []byte("dengbei asks whether AlertExceedsMax is set\n")
	w := gzip.NewWriter(nil)
	for range probeDepth {
		var packed bytes.Buffer
		w.Reset(&packed)
		w.Write(content) // a buffer takes everything
		w.Close()
		content = packed.Bytes()
	}
	return content
})

// ReportsLimits finds out whether the daemon says so when it stops at its limits on size, depth, members or time. Without AlertExceedsMax
// it calls such a file clean.
func (d *Daemon) ReportsLimits(ctx context.Context) (bool, error) {
	if at := d.reportedLimit.Load(); at != nil && time.Since(*at) < probeValid {
		return true, nil
	}

	s, err := d.Scan(ctx)
	if err != nil {
		return false, err
	}
	defer s.Close()
	if _, err = s.Write(probe()); err == nil {
		_, err = s.Verdict()
	}
	if !errors.Is(err, fournature.ErrScanLimit) {
		return false, err
	}

	d.reportedLimit.Store(new(time.Now()))
	return true, nil
}
