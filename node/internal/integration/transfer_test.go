package integration

import (
	"slices"
	"strconv"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/datadir"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/records"
	"dengbei/node/internal/transfer"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

const unitID = "330000/unit"

// agreeOnCustody has the unit sign an agreement with this kind of custody.
func agreeOnCustody(t *testing.T, c *servicetest.Centre, custody string) {
	t.Helper()
	signed := c.Offer(t, &nodepb.ProposeUnitAgreementRequest{Custody: custody})
	_, err := records.RegistrantsServer{Service: c.Records}.Agree(c.Caller(t, "unit", identity.Registrant), signed)
	must(t, err)
}

// savedBacklog is the file in which the service keeps what a unit has yet to transfer.
type savedBacklog struct {
	Basis struct {
		LogSize  uint64         `json:"log_size"`
		LogRoot  string         `json:"log_root"`
		Assigned uint64         `json:"assigned"`
		Kept     string         `json:"kept"`
		Level    registry.Level `json:"level"`
	} `json:"basis"`
	Next    uint64     `json:"next"`
	Waiting [][3]int64 `json:"waiting"`
}

func TestBacklogOutlivesARestart(t *testing.T) {
	t.Parallel()
	const many = 256 // a smaller backlog is not saved
	c := servicetest.NewCentre(t)
	var contents []string
	for i := range many {
		contents = append(contents, strconv.Itoa(i))
	}
	for half := range slices.Chunk(contents, many/2) { // all are too many for one command
		c.Accepted(t, half...)
		c.Register(t)
	}
	agreeOnCustody(t, c, registry.CustodyAtRegistration)
	_, err := c.Catalogue.CatchUp(t.Context(), c.Ledger.State())
	must(t, err)
	dueAfterStart := func() *nodepb.DueForTransferReply {
		t.Helper()
		s := transfer.New(transfer.Config{Node: c.Config, Keys: c.Keys, Ledger: c.Ledger, Catalogue: c.Catalogue, Records: c.Records})
		due, err := transfer.Server{Service: s}.Due(c.Caller(t, "registrar", identity.Registrar), &nodepb.DueForTransferRequest{Unit: unitID})
		must(t, err)
		return due
	}
	due := dueAfterStart()
	var saved savedBacklog
	name := digest.Of([]byte(unitID)).Hex()
	must(t, datadir.LoadProgress(c.Config, c.Log, "backlog", name, &saved))
	if due.GetTotal() != many || len(saved.Waiting) != many || saved.Next != uint64(saved.Waiting[many-1][0])+1 {
		t.Fatalf("%d records are due, and the file has %+v; want %d, and the position after the last", due.GetTotal(), saved, many)
	}
	if again := dueAfterStart(); !proto.Equal(again, due) {
		t.Errorf("after a restart: %v; want %v", again, due)
	}

	saved.Waiting = saved.Waiting[:2] // which shows whether the file or the catalogue is read
	must(t, datadir.SaveProgress(c.Config, "backlog", name, saved))
	if got := dueAfterStart().GetTotal(); got != 2 {
		t.Errorf("%d records are due after a restart; want the two in the file", got)
	}
	saved.Basis.Assigned++
	must(t, datadir.SaveProgress(c.Config, "backlog", name, saved))
	if got := dueAfterStart().GetTotal(); got != many {
		t.Errorf("%d records are due after an assignment; want all %d read again", got, many)
	}
}
