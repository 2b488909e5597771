package registry

import (
	"errors"
	"strconv"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// copyReportLevel is the level from which on a centre reports on its own disk.
const copyReportLevel = 8

func copyReportKey(repository, centre string) []byte {
	return key(keyCopyReport, repository, byte(0), centre)
}

// CopyReportStatement is what a centre signs (Ed25519, receipt key) about its copy of a repository.
func CopyReportStatement(origin string, c *registrypb.CopyReport) []byte {
	return Lines("dengbei/copy-report/v1",
		[2]string{"network", origin},
		[2]string{"repository", c.GetRepository()},
		[2]string{"centre", ServerID(c.GetCentre(), c.GetSerial())},
		[2]string{"number", strconv.FormatUint(c.GetNumber(), 10)},
		[2]string{"owner", strconv.FormatBool(c.GetAsOwner())},
		[2]string{"incomplete", strconv.FormatBool(c.GetIncomplete())})
}

// reportCopy stores a centre's report. Reports are numbered, so that an old one cannot make a copy count again.
func (t *tx) reportCopy(c *registrypb.CopyReport) Result {
	if !validID(c.GetRepository()) || !t.has(key(keyRepository, c.GetRepository())) {
		return refuse(RejectUnknownRepository, "report about a copy of %.80q", c.GetRepository())
	}
	centre, refused := t.enrolled(c.GetCentre(), c.GetSerial())
	if refused.Reject != RejectNone {
		return refused
	}

	k := copyReportKey(c.GetRepository(), c.GetCentre())
	last, _ := load(t, k, &registrypb.CopyReport{})
	switch {
	case proto.Equal(last, c):
		return Result{Existing: true}
	case c.GetNumber() != last.GetNumber()+1:
		return refuse(RejectMalformed, "report %d of %s about %s follows %d", c.GetNumber(), c.GetCentre(), c.GetRepository(), last.GetNumber())
	case !signedWith(centre.GetReceiptKey(), CopyReportStatement(t.net.GetOrigin(), c), c.GetSignature()):
		return refuse(RejectSignature, "report of %s about %s", c.GetCentre(), c.GetRepository())
	}

	t.store(k, proto.CloneOf(c))
	return Result{}
}

// CopyReport returns a centre's newest report about its copy of a repository, or nil. It may be that of an earlier machine.
func (r *Reader) CopyReport(repository, centre string) (*registrypb.CopyReport, error) {
	c, err := one(r, "report about "+repository, copyReportKey(repository, centre), &registrypb.CopyReport{})
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	}
	return c, err
}
