package main

import (
	"context"
	"os"
	"path/filepath"
)

func recovery(megabytes int) workload {
	w := scans("recovery", megabytes)
	w.about += "; the owner is destroyed and enrolled again, and dengbei recover is measured beside restic copy and check --read-data"
	w.back = &wayBack{(*centres).recover, (*stockChain).recover}
	return w
}

func (c *centres) recover(ctx context.Context, _ []string, dir string) (result, error) {
	officers := []string{"custodian", "registrar"}
	split := []string{"escrow", "split", "--threshold", "2", "--shares", "2", "--out", filepath.Join(dir, "shares"), "--config", c.owner.File}
	err := os.MkdirAll(dir, 0o700)
	for _, officer := range officers {
		var key struct{ Recipient string }
		if err == nil {
			err = c.network.CLI(ctx, &key, "escrow", "officer-key", "-o", filepath.Join(dir, officer))
		}
		split = append(split, "--officer", key.Recipient)
	}
	var escrow struct{ Shares []string }
	if err == nil {
		err = c.network.CLI(ctx, &escrow, split...)
	}
	if err == nil {
		err = c.owner.Rebuild(ctx, c.network.Centres[0])
	}
	for i := 0; i < len(escrow.Shares) && err == nil; i++ {
		err = c.network.CLI(ctx, nil, "escrow", "present", escrow.Shares[i], "--identity", filepath.Join(dir, officers[i]), "--as", officers[i], "--config", c.owner.File)
	}
	if err != nil {
		return result{}, err
	}
	return c.observe(ctx, func(unit *usage) error { return c.approved(ctx, unit, "recover") })
}

func (s *stockChain) recover(ctx context.Context, _ []string, target string) (r stockRestore, err error) {
	if err = os.CopyFS(target, os.DirFS(filepath.Join(s.dir, "empty"))); err == nil {
		r.whole, err = measureAll(
			s.command(ctx, "copy", "--repo", target, "--from-repo", s.repository(1)), s.command(ctx, "check", "--read-data", "--repo", target),
		)
	}
	return r, err
}
