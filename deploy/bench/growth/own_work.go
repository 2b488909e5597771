package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/staff"
	"dengbei/node/rpc"
)

// ownWork is what the owner does with its own records only.
type ownWork struct {
	*archive
	network *network.Network
	media   string
	quick   bool
	sets    int      // written so far
	shares  []string // of the officers
}

var officers = []string{"custodian", "registrar"}

// timeAll does each kind of work several times, from rest, and returns the medians.
func (w *ownWork) timeAll(ctx context.Context, times int, all ...func(context.Context) ([]figure, error)) (medians []figure, err error) {
	for _, work := range all {
		var figures []figure
		values := map[string][]float64{}
		for range times {
			if err := w.rest(ctx); err != nil {
				return nil, err
			}
			if figures, err = work(ctx); err != nil {
				return nil, err
			}
			for _, x := range figures {
				values[x.name] = append(values[x.name], x.value)
			}
		}

		for _, x := range figures {
			medians = append(medians, figure{x.name, x.unit, median(values[x.name])})
		}
	}
	return medians, nil
}

func (w *ownWork) rest(ctx context.Context) error {
	if err := w.signIn(ctx); err != nil || w.quick {
		return err
	}
	return w.idle(ctx)
}

// offlineSet writes an encrypted set. Each run ends with an export of the whole registry, and a second run writes little else.
func (w *ownWork) offlineSet(ctx context.Context) ([]figure, error) {
	w.sets++
	name := fmt.Sprint("s", w.sets)
	to := filepath.Join(w.media, name)
	if err := os.MkdirAll(to, 0o700); err != nil {
		return nil, err
	}
	defer os.RemoveAll(to)

	all, err := w.runSet(ctx, w.network, name, to)
	if err != nil {
		return nil, err
	}
	export, err := w.runSet(ctx, w.network, name, to)
	if err != nil {
		return nil, err
	}
	return []figure{
		{"offline set, with the registry", "s", all.Seconds()},
		{"offline set, the registry alone", "s", export.Seconds()},
		{"offline set, less the registry", "s", (all - export).Seconds()},
	}, w.checkSet(ctx, w.network, name)
}

// page asks for what the page of offline sets shows.
func (w *ownWork) page(ctx context.Context) ([]figure, error) {
	custodian, err := rpc.Dial(ctx, staff.Target(w.owner.Config, identity.Custodian))
	if err != nil {
		return nil, err
	}
	defer custodian.Close()

	millis := make([]float64, 11)
	for i := range millis {
		began := time.Now()
		if _, err := custodian.OfflineSets.Show(ctx, &nodepb.ShowOfflineSetsRequest{}); err != nil {
			return nil, err
		}
		millis[i] = time.Since(began).Seconds() * 1000
	}
	return []figure{{"page of offline sets", "ms", median(millis)}}, nil
}

// drill fails unless everything comes back.
func (w *ownWork) drill(ctx context.Context) ([]figure, error) {
	took, err := w.command(ctx, w.network, "drill", "run", "--whole")
	return []figure{{"whole drill", "s", took.Seconds()}}, err
}

// start kills and starts the owner, and waits for the job that looks for prepared cancellations.
func (w *ownWork) start(ctx context.Context) ([]figure, error) {
	const longestPause = 11 * time.Second // between two runs of the job
	if err := w.owner.End(); err != nil {
		return nil, err
	}
	began := time.Now()
	if err := w.owner.Again(ctx); err != nil {
		return nil, err
	}

	var ended time.Time
	err := poll(ctx, func() (bool, error) {
		job, err := w.owner.Job(ctx, "first-steps")
		ended = time.UnixMilli(job.GetLastSuccessMillis())
		return ended.After(began) && !job.GetRunning() && time.Since(ended) > longestPause, err
	})
	return []figure{{"start, until its job has ended", "s", ended.Sub(began).Seconds()}}, err
}

// recovery destroys the owner and brings it back. Each node has the registry and the catalogue of all centres, so these are timed apart.
func (w *ownWork) recovery(ctx context.Context) ([]figure, error) {
	began := time.Now()
	if err := w.owner.Rebuild(ctx, w.network.Centres[0]); err != nil {
		return nil, err
	}
	if err := w.awaitRegistry(ctx); err != nil {
		return nil, err
	}
	installed := time.Since(began)

	for i, officer := range officers {
		if _, err := w.command(ctx, w.network, "escrow", "present", w.shares[i], "--identity", w.network.Path(officer+".key"), "--as", officer); err != nil {
			return nil, err
		}
	}
	began = time.Now()
	recovered, err := w.command(ctx, w.network, "recover")
	if err != nil {
		return nil, err
	}
	err = w.awaitCatalogue(ctx)
	return []figure{
		{"recovery, enrolling and installing the registry", "s", installed.Seconds()},
		{"recovery, dengbei recover", "s", recovered.Seconds()},
		{"recovery, from dengbei recover to the catalogue of all centres", "s", time.Since(began).Seconds()},
	}, err
}

func (w *ownWork) splitKeys(ctx context.Context) error {
	if err := w.signIn(ctx); err != nil {
		return err
	}
	split := []string{"escrow", "split", "--threshold", "2", "--shares", "2", "--out", w.network.Path("shares"), "--config", w.owner.File}
	for _, officer := range officers {
		var key struct{ Recipient string }
		if err := w.network.CLI(ctx, &key, "escrow", "officer-key", "-o", w.network.Path(officer+".key")); err != nil {
			return err
		}
		split = append(split, "--officer", key.Recipient)
	}

	var escrow struct{ Shares []string }
	if err := w.network.CLI(ctx, &escrow, split...); err != nil {
		return err
	}
	if w.shares = escrow.Shares; len(w.shares) != len(officers) {
		return errors.New("the split has not a share for each officer")
	}
	return nil
}

// poll calls done until it reports true or fails, for at most an hour.
func poll(ctx context.Context, done func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if err := sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}
