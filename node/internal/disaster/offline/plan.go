package offline

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// mediumType is what can be written to. A disc's capacity leaves room for its spare area; the others take what is free.
type mediumType struct {
	medium   carrier.Medium
	capacity int64
	block    int64 // to which a file's size is rounded up
}

var mediumTypes = map[string]mediumType{
	"bd25": {carrier.Optical, 24e9, 2048}, "bd50": {carrier.Optical, 48e9, 2048}, "bd100": {carrier.Optical, 96e9, 2048},
	"drive": {carrier.Drive, 0, 4096}, "ltfs": {carrier.Tape, 0, 4096},
}

const (
	// fileOverhead is what a file takes beside its blocks: directories, manifests and the index page.
	fileOverhead = 6 << 10
	// maxDiscFiles bounds the memory of xorriso.
	maxDiscFiles = 250_000
)

// setName is short enough for a medium's number to be a disc's volume label.
var setName = regexp.MustCompile(`^[a-z][a-z0-9]{0,11}$`)

// order is a checked request to write.
type order struct {
	*nodepb.WriteSetRequest
	mediumType
	target       *nodepb.OfflineFolder
	tradeSecrets bool
}

func (o order) disc() bool { return o.medium == carrier.Optical }

func (s *Service) orderOf(ctx context.Context, req *nodepb.WriteSetRequest) (o order, v stock, err error) {
	if v, err = s.stock(ctx); err != nil {
		return o, v, err
	}
	o = order{WriteSetRequest: req, mediumType: mediumTypes[req.GetMedium()]}
	noTarget := s.findTarget(&o)
	differs := func(e *carrier.Entry) bool {
		return e.Set == req.GetSet() && !e.Gone && (e.Holds() && e.Medium != o.medium || (e.Kind == carrier.Readable) != req.GetReadable())
	}
	switch {
	case !setName.MatchString(req.GetSet()), o.medium == "", len(req.GetPlace()) > 300:
		return o, v, message.New("offline.request").Wrap(rpc.ErrInvalid)
	case noTarget != nil:
		return o, v, noTarget
	case slices.ContainsFunc(v.all.Entries(), differs):
		return o, v, message.New("offline.other_kind", "set", req.GetSet()).Wrap(rpc.ErrInvalid)
	}
	if _, err := exec.LookPath("xorriso"); o.disc() && err != nil {
		return o, v, message.New("offline.no_xorriso").Wrap(rpc.ErrState)
	}
	return o, v, nil
}

// findTarget gives an order its folder and its capacity.
func (s *Service) findTarget(o *order) error {
	targets := s.targets()
	i := slices.IndexFunc(targets, func(t *nodepb.OfflineFolder) bool { return t.GetPath() == filepath.Clean(o.GetFolder()) })
	if i < 0 {
		return message.New("offline.folder", "text", strings.Join(s.roots(), ", ")).Wrap(rpc.ErrInvalid)
	}
	o.target = targets[i]
	o.capacity = int64(min(cmp.Or(uint64(o.capacity), o.target.GetFreeBytes()), cmp.Or(o.GetCapacityBytes(), 1<<60)))
	return nil
}

func (s *Service) escrowed() (bool, error) {
	exposed, err := s.c.Recovery.NotEscrowed()
	return len(exposed) == 0, err
}

func (s *Service) checkWrite(ctx context.Context, req *nodepb.WriteSetRequest) error {
	o, v, err := s.orderOf(ctx, req)
	if err != nil {
		return err
	}
	if recovering, err := s.c.Repositories.Recovering(); err != nil || recovering {
		return cmp.Or(err, rpc.ErrRecovering)
	}
	if err := s.c.Ledger.CheckDecisions(s.c.Node.Centre); err != nil && req.GetReadable() {
		return err
	}
	escrowed, err := s.escrowed()
	if !escrowed && !req.GetReadable() && !req.GetWithoutEscrow() {
		return message.New("offline.no_escrow").Wrap(rpc.ErrState)
	}
	if err != nil {
		return err
	}
	return s.checkTarget(o, v)
}

// checkTarget refuses a folder that must not or cannot be written to.
func (s *Service) checkTarget(o order, v stock) error {
	switch {
	case !o.disc() && !o.target.GetOwnDisk() && slices.ContainsFunc(s.loaded(), func(l carrier.Loaded) bool {
		return v.outdated[l.Number] && carrier.SameFileSystem(l.Dir(), o.target.GetPath())
	}):
		return message.New("offline.outdated_drive").Wrap(rpc.ErrState)
	case !o.disc() && o.target.GetOwnDisk() && !o.GetOwnDisk():
		return message.New("offline.own_disk").Wrap(rpc.ErrState)
	}
	probe, denied := os.MkdirTemp(o.target.GetPath(), workPrefix)
	if denied != nil {
		return fmt.Errorf("%w (%v): %w", message.New("offline.unwritable"), denied, rpc.ErrState)
	}
	return os.Remove(probe)
}

func (s *Service) checkTradeSecrets(ctx context.Context, req *nodepb.WriteSetRequest) error {
	if !req.GetReadable() {
		return fmt.Errorf("an encrypted set has the trade secrets anyway: %w", rpc.ErrInvalid)
	}
	return s.checkWrite(ctx, req)
}

// Plan implements [nodepb.OfflineSetsServer].
func (s Server) Plan(ctx context.Context, req *nodepb.WriteSetRequest) (*nodepb.OfflinePlan, error) {
	o, v, err := s.orderOf(ctx, req)
	if err != nil {
		return nil, err
	}
	return s.plan(ctx, o, v)
}

func (s *Service) plan(ctx context.Context, o order, v stock) (_ *nodepb.OfflinePlan, err error) {
	const tagFiles, leafBytes = 13, 1500 // of a record's folder; of a log entry in the compressed registry
	p := &nodepb.OfflinePlan{Replaces: v.outdatedOf(o.GetSet()), SizeBytes: s.c.Ledger.State().Size() * leafBytes}
	there := v.of(o.GetSet(), (*carrier.Entry).Holds)
	coverage, files := there.Coverage(), uint64(0)
	err = s.eachRecord(ctx, func(rec *registrypb.Record) error {
		if _, whole := coverage.Of(rec.GetAuthority(), rec.GetSeq()); whole || isDestroyed(rec) || registry.Blocked(rec) {
			return nil
		}
		if p.Records, files = p.Records+1, files+2; o.GetReadable() {
			_, payload, size := recordinfo.TitleOf(s.c.Keys, rec)
			files, p.SizeBytes = files+payload+tagFiles, p.SizeBytes+size
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	repositories, err := s.repositoriesOf(o)
	if err != nil {
		return nil, err
	}
	for _, r := range repositories {
		size, err := s.c.Offsite.Unwritten(there, r.GetId(), o.GetSet())
		if err != nil {
			return nil, err
		}
		p.SizeBytes += size
	}
	room := o.capacity - 2*tagBytes
	for _, tool := range verifiers() {
		p.Verifiers, room = append(p.Verifiers, filepath.Base(tool.path)), room-tool.size
	}
	if room <= 0 {
		return nil, message.New("offline.too_small").Wrap(rpc.ErrInvalid)
	}
	p.SizeBytes += files * uint64(fileOverhead+o.block)
	if p.Media = p.GetSizeBytes()/uint64(room) + 1; o.disc() {
		p.Media = max(p.GetMedia(), files/maxDiscFiles+1)
	}
	p.Escrowed, err = s.escrowed()
	return p, err
}

// repositoriesOf returns those whose files a set has.
func (s *Service) repositoriesOf(o order) ([]*registrypb.Repository, error) {
	if o.GetReadable() {
		return nil, nil
	}
	return s.c.Ledger.State().Repositories(s.c.Node.Centre)
}
