// Package doctor examines a node from its own machine, whether it runs or not, and says what to mend. It changes nothing, and needs nobody to
// sign in: it asks with the node's credential.
package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/diskspace"
)

// Verdict is what came of a check.
type Verdict string

// The verdicts.
const (
	Good    Verdict = "good"
	Look    Verdict = "look" // it works, and should not stay so
	Bad     Verdict = "bad"
	Unknown Verdict = "unknown" // not checked
)

// Finding is one. It names paths and addresses, but no secret, record or person.
type Finding struct {
	Check   string  `json:"check"` // config, disk, credentials, ports, volumes, network, clock, confinement, versions, alarms or jobs
	Verdict Verdict `json:"verdict"`
	Text    string  `json:"text"`
	Advice  string  `json:"advice,omitempty"`
	// Detail is the text of an error. It may name records and people, so it stays out of the support bundle.
	Detail string `json:"detail,omitempty"`
}

type examination struct {
	cfg      config.Config
	findings []Finding

	clockBehind bool // the node's credential is not valid yet, so it refuses every connection
}

func (e *examination) find(check string, v Verdict, advice, format string, args ...any) {
	if v == Good {
		advice = ""
	}
	e.findings = append(e.findings, Finding{Check: check, Verdict: v, Text: fmt.Sprintf(format, args...), Advice: advice})
}

func verdict(bad, look bool) Verdict {
	switch {
	case bad:
		return Bad
	case look:
		return Look
	}
	return Good
}

// Examine returns at least one finding of each check. It waits some seconds for those who do not answer.
func Examine(ctx context.Context, cfg config.Config) []Finding {
	e := &examination{cfg: cfg}
	e.config()
	e.disk()
	e.credentials(time.Now())
	e.node(ctx)
	return e.findings
}

func (e *examination) config() {
	c := e.cfg
	e.find("config", Good, "", "%s is valid", c.File())
	for _, ep := range []config.Endpoint{c.Peer, c.Gossip, c.Web} {
		if everywhere(ep.Advertise) {
			e.find("config", Bad, "set advertise of that port to this machine's address", "others are told to dial %s", ep.Advertise)
		}
	}
	if c.Longitude == 0 && c.Latitude == 0 {
		e.find("config", Look, "set longitude and latitude", "this centre has no place, so no copy counts as remote")
	}
	if len(c.Notifications.Rules) == 0 {
		e.find("config", Look, "add notifications.rules", "nobody is told of alarms")
	}
	if c.ScrubEvery == 0 || c.AuditEvery == 0 || c.DrillEvery == 0 {
		e.find("config", Look, "leave scrub_every, audit_every and drill_every out", "scrub, audits or drills are off: damage stays unseen")
	}
}

func everywhere(address string) bool {
	host, _, _ := net.SplitHostPort(address) // the configuration is valid
	return host == "" || net.ParseIP(host).IsUnspecified()
}

// slowSync is when a disk begins to cost a voter its elections.
const slowSync = 500 * time.Millisecond

func (e *examination) disk() {
	dir := e.cfg.DataDir
	if err := e.cfg.CheckDataDir(); err != nil {
		e.find("disk", Bad, "see that the disk of data_dir is mounted", "%v", err)
		return
	}

	info, err := os.Stat(dir)
	var usage diskspace.Usage
	if err == nil {
		usage, err = diskspace.Of(dir)
	}
	if err != nil {
		e.find("disk", Bad, "mount the disk of data_dir; on a new machine run `dengbei node enrol`", "%v", err)
		return
	}
	if mode := info.Mode().Perm(); mode&0o077 != 0 {
		e.find("disk", Bad, "chmod 0700 "+dir, "%s has mode %04o, and keys lie there", dir, mode)
	}
	if usage.NoInodes {
		e.find("disk", Bad, "enlarge the disk, or remove files outside data_dir; `df -i` counts them", "the disk is full: it has run out of inodes")
		return
	}
	free, reserve := usage.FreeBytes, e.cfg.ReserveBytes
	e.find("disk", verdict(free < reserve, free/5 < reserve), "enlarge the disk; delete nothing in data_dir",
		"%.1f GiB are free; below %.1f deliveries are refused", float64(free)/(1<<30), float64(reserve)/(1<<30))
	if took, err := timeSync(dir); err != nil {
		e.find("disk", Bad, "run this as the node's user, and see that the disk is neither full nor read-only", "%v", err)
	} else {
		e.find("disk", verdict(false, took > slowSync), "have the disk checked, or take other work off it", "a write is durable after %s",
			took.Round(100*time.Microsecond))
	}
}

func timeSync(dir string) (time.Duration, error) {
	f, err := os.CreateTemp(dir, ".tmp-doctor-")
	if err != nil {
		return 0, err
	}
	removed, began := os.Remove(f.Name()), time.Now()
	_, err = f.Write(make([]byte, 4096))
	err = errors.Join(removed, err, f.Sync(), f.Close())
	return time.Since(began), err
}

func (e *examination) credentials(now time.Time) {
	ends := func(what string, end, soon time.Time, advice string) {
		e.find("credentials", verdict(now.After(end), now.After(soon)), advice, "%s ends on %s", what, end.Format(time.DateOnly))
	}
	switch cred, err := identity.Load(e.cfg.Path("credentials"), "node"); {
	case err != nil && e.cfg.CheckDataDir() != nil:
		e.find("credentials", Bad, "see that the disk of data_dir is mounted; on a new machine run `dengbei node enrol`", "this node has no credential")
	case errors.Is(err, fs.ErrNotExist):
		e.find("credentials", Bad, "run `dengbei node enrol`, or `dengbei network init` for a new network", "this node has no credential")
	case err != nil:
		e.find("credentials", Bad, "run this as the node's user; if the file is damaged, have the centre enrolled again", "%v", err)
	default:
		e.validFrom(now, cred.Leaf.NotBefore)
		ends("the node's credential", cred.NotAfter(), cred.RenewAt().AddDate(0, 0, 1), "check the clock, and see that the centre with the CA runs")
		ends("the network's CA", cred.CA.NotAfter, cred.CA.NotAfter.AddDate(-1, 0, 0), "have its centre run `dengbei key rotate-ca`")
	}
	if e.cfg.WebCertificate == "" {
		e.find("credentials", Look, "set web_certificate and web_key", "browsers warn of the web port")
	} else if web, err := identity.LoadWebCertificate(e.cfg.WebCertificate, e.cfg.WebKey); err != nil {
		e.find("credentials", Bad, "correct web_certificate and web_key: otherwise the node does not start", "%v", err)
	} else {
		ends("web_certificate", web.Leaf.NotAfter, web.Leaf.NotAfter.AddDate(0, -1, 0), "get the next one, and restart the node")
	}
}

// validFrom finds a clock that is before the start of the node's credential.
func (e *examination) validFrom(now, start time.Time) {
	if e.clockBehind = now.Before(start); e.clockBehind {
		e.find("clock", Bad, setClock, "it shows %s, and the node's credential is valid only from %s", now.Format(time.DateOnly), start.Format(time.DateOnly))
	}
}
