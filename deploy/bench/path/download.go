package main

import (
	"archive/zip"
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
)

func download(megabytes int) workload {
	w := scans("download", megabytes)
	w.about += "; curl posts the console's download form, beside restic dump"
	w.back = &wayBack{(*centres).download, (*stockChain).download}
	return w
}

// download fetches the ZIP file that a custodian's browser gets for an approved request.
func (c *centres) download(ctx context.Context, numbers []string, target string) (result, error) {
	var request struct{ ID string }
	err := c.network.CLI(ctx, &request, "use", "request", numbers[0], "--purpose", "measuring",
		"--credential", c.network.Path("registrants", c.owner.Code), "--config", c.owner.File)
	if err == nil {
		err = c.network.CLI(ctx, nil, "use", "approve", request.ID, "--config", c.owner.File)
	}
	custodian := c.owner.Config.Path("credentials", "custodian")
	session, errSession := os.ReadFile(custodian + ".session")
	if err := errors.Join(err, errSession); err != nil {
		return result{}, err
	}
	r, err := c.observe(ctx, func(unit *usage) (err error) {
		*unit, err = measure(exec.CommandContext(ctx, "curl", "--silent", "--show-error", "--fail", "--insecure", "--noproxy", "*", "--output", target,
			"--cert", custodian+".crt", "--key", custodian+".key", "--cookie", "__Host-dengbei="+strings.TrimSpace(string(session)),
			"--data", "use="+request.ID, "https://"+c.owner.Config.Web.Listen+"/console/restore"))
		return err
	})
	if err == nil { // a page with a refusal is no download
		var archive *zip.ReadCloser
		if archive, err = zip.OpenReader(target); err == nil {
			err = archive.Close()
		}
	}
	return r, err
}

func (s *stockChain) download(ctx context.Context, _ []string, target string) (r stockRestore, _ error) {
	f, err := os.Create(target)
	if err != nil {
		return r, err
	}
	dump := s.command(ctx, "dump", "latest", "/", "--repo", s.repository(0))
	dump.Stdout = f
	r.whole, err = measureAll(dump)
	return r, errors.Join(err, f.Close())
}
