package offsite

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore"
	"dengbei/node/consensus"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
)

const (
	// declareEvery is how often a centre looks whether what it has said of itself still holds.
	declareEvery = 10 * time.Minute

	// shortestSilence is the least that a leader takes for silence: a restart is none.
	shortestSilence = 5 * time.Second
)

// declarationJob tells the network where this centre is, what it could fail together with, and what room it has for copies.
func (s *Service) declarationJob() job.Job {
	return job.Job{
		Name: "declare-capacity", Every: declareEvery, Version: s.placeVersion, Retry: job.Backoff{First: time.Minute},
		Failure: job.Log(slog.LevelInfo, "what this centre has for copies is not registered yet"),
		Run: func(ctx context.Context) (time.Duration, error) {
			switch full, err := s.DeclareNow(ctx); {
			case errors.Is(err, registry.ErrNotFound), errors.Is(err, registry.ErrNotFounded):
				return time.Second, job.Handled(err) // its replica has just begun
			case err == nil && full:
				return time.Minute, nil // somebody may be making room
			default:
				return 0, err
			}
		},
	}
}

// placeVersion changes when an officer corrects where the centre is.
func (s *Service) placeVersion() uint64 {
	c := s.cfg.Current()
	return uint64(crc32.ChecksumIEEE(fmt.Append(nil, c.Longitude, c.Latitude, c.HazardZone)))
}

// DeclareNow registers what is not registered as it is. full says that some copy does not fit here.
func (s *Service) DeclareNow(ctx context.Context) (full bool, err error) {
	state := s.ledger.State()
	m, err := state.MemberByServerID(s.serverID)
	if err != nil || !registry.Active(m) {
		return false, err
	}
	all, err := state.Declarations()
	if err != nil {
		return false, err
	}
	known := all[m.GetCode()]
	domain, place := s.cfg.Domain, s.cfg.Current()
	d := &registrypb.Declaration{Code: m.GetCode(), Serial: m.GetSerial(), HazardZone: place.HazardZone,
		LongitudeE6: microDegrees(place.Longitude), LatitudeE6: microDegrees(place.Latitude),
		Site: domain.Site, Power: domain.Power, Array: domain.Array, Administrator: domain.Administrator}
	room, full, err := s.room(ctx)
	if err != nil {
		return full, err
	}
	d.RoomBytes = room
	if known.GetDeclaredAtMillis() != 0 && !full && room >= known.GetRoomBytes()/4*3 && room <= known.GetRoomBytes()/2*3 {
		d.RoomBytes = known.GetRoomBytes() // every centre keeps each change for ever
	}
	d.Signature, d.DeclaredAtMillis = known.GetSignature(), known.GetDeclaredAtMillis()
	if known.GetDeclaredAtMillis() != 0 && proto.Equal(d, known) {
		return full, nil
	}
	keys, err := s.keys.Signing()
	if err != nil {
		return full, err
	}
	d.Signature, d.DeclaredAtMillis = ed25519.Sign(keys.Receipt, registry.DeclarationStatement(s.network.GetOrigin(), d)), 0
	_, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutDeclaration{PutDeclaration: d}})
	return full, err
}

func microDegrees(degrees float64) int32 { return int32(math.Round(degrees * 1e6)) }

// room returns how many bytes of copies that it does not have yet this centre can take. What has come of those on their way is among them:
// else a large copy would be given to another centre half-way. full says that some copy does not fit.
func (s *Service) room(ctx context.Context) (bytes uint64, full bool, err error) {
	free, err := s.holdings.Volumes.RoomForCopies()
	if err != nil {
		return 0, false, err
	}
	bytes = uint64(free)
	for _, x := range s.replicator.Status() {
		if x.State == replication.StateKept {
			continue
		}
		full = full || x.State == replication.StateFull
		arrived, err := s.unconfirmed(ctx, x.Repository)
		if err != nil && !chunkstore.Unreached(err) {
			return 0, false, err
		}
		bytes += arrived
	}
	return bytes, full, nil
}

// unconfirmed returns how much of a held repository lies here that no receipt is about.
func (s *Service) unconfirmed(ctx context.Context, repository string) (uint64, error) {
	store, err := s.holdings.Store(repository, false)
	if errors.Is(err, chunkstore.ErrNotRepository) || storage.IsNotExist(err) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	var stored uint64
	for _, kind := range chunkstore.Kinds() {
		for e, err := range store.Files.List(ctx, kind) {
			if err != nil {
				return 0, err
			}
			stored += uint64(e.SizeBytes)
		}
	}
	receipt, err := s.holdings.Receipt(repository)
	return stored - min(receipt.GetSizeBytes(), stored), err
}

// silenceJob notes, while this node leads, which centres are not heard of. The registry gives them up as holders once the network's patience
// is over, so that their copies are made elsewhere; nobody is removed by it.
func (s *Service) silenceJob() job.Job {
	run := func(ctx context.Context) error {
		health, err := s.raft.Health()
		if err != nil {
			return nil // it has only begun to lead
		}
		notes, err := Silences(s.ledger.State(), health, time.Now())
		for _, c := range notes {
			if err == nil {
				_, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_NoteSilence{NoteSilence: c}})
			}
		}
		return err
	}
	return job.Job{
		Name: "silent-members", Delay: time.Second, Every: time.Second, When: s.raft.IsLeader, Retry: job.Backoff{First: time.Minute},
		Failure: job.Log(slog.LevelInfo, "who is silent is not registered"), Run: job.Plain(run),
	}
}

// Silences returns what a leader has to say that the registry does not know.
func Silences(state *registry.State, h *consensus.Health, now time.Time) (notes []*registrypb.NoteSilence, err error) {
	known, err := state.Silences()
	if err != nil {
		return nil, err
	}
	rules, err := state.Protection()
	if err != nil {
		return nil, err
	}
	patience := time.Duration(rules.GetPatienceSeconds()) * time.Second
	long := max(min(patience/4, time.Hour), shortestSilence)
	for _, m := range h.Members {
		code, serial, err := registry.ParseServerID(m.ID)
		if err != nil {
			continue
		}
		s := known[code]
		if s.GetSerial() != serial {
			s = nil
		}
		heard := m.Leader || m.LastContact >= 0 && m.LastContact < long // it may be elected before its return is registered
		silent := !heard && (m.LastContact >= long || now.Sub(m.Since) >= long)
		since := state.WaitBegan(s.GetSinceMillis(), now.UnixMilli())
		over := s != nil && s.GetGivenUpAtMillis() == 0 && now.Sub(time.UnixMilli(since)) >= patience
		if heard && s != nil || silent && (s == nil || over) {
			notes = append(notes, &registrypb.NoteSilence{Code: code, Serial: serial, Heard: heard})
		}
	}
	return notes, nil
}
