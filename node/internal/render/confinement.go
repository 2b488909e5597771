package render

import (
	"context"
	"os"
	"time"

	"dengbei/node/internal/render/sandbox"
)

// Confinement is what keeps converters, OCR and workers from the node's keys and the network. The values are those of the API.
type Confinement string

// The confinements.
const (
	ByService   Confinement = "service"     // all run under another user, without the data directory or a network
	ByLandlock  Confinement = "landlock"    // converters are confined, and workers are not
	Unconfined  Confinement = "none"        // nothing keeps them from the keys
	WeakService Confinement = "weak"        // the render service can reach the data directory or the network
	NoAnswer    Confinement = "unavailable" // the render service does not answer, so none of them runs
)

// probeJob has an instance of the render service try what it can reach.
type probeJob struct {
	User    int // of the node
	DataDir string
	Needed  []string
}

type probeResult struct {
	Exposed    bool
	Unreadable []string // of those needed
}

// Probe measures the confinement in force. It also returns those of the needed files that the render service cannot read.
func Probe(ctx context.Context, dataDir string, needed ...string) (_ Confinement, unreadable []string) {
	switch {
	case !hasService() && sandbox.LandlockVersion() > 0:
		return ByLandlock, nil
	case !hasService():
		return Unconfined, nil
	}

	own, theirs, err := newPipes()
	if err != nil {
		return NoAnswer, nil
	}
	defer own.close()
	defer theirs.close()
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()

	done, err := delegate(ctx, job{Probe: &probeJob{User: os.Getuid(), DataDir: dataDir, Needed: needed}}, theirs)
	switch {
	case err != nil:
		return NoAnswer, nil
	case done.Probe.Exposed:
		return WeakService, done.Probe.Unreadable
	}
	return ByService, done.Probe.Unreadable
}
