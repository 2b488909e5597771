package volumes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Server answers the gRPC service Volumes.
type Server struct {
	nodepb.UnimplementedVolumesServer
	Service *Service
}

// after runs a change for an officer of this centre, and returns the volumes as they are then.
func (s Server) after(ctx context.Context, change func() error) (*nodepb.VolumesReply, error) {
	if err := call.RequireOwnCentre(ctx, s.Service.set.cfg.Centre); err != nil {
		return nil, err
	}
	if err := change(); err != nil {
		return nil, err
	}
	return s.Service.Status(ctx)
}

// List implements [nodepb.VolumesServer].
func (s Server) List(ctx context.Context, _ *nodepb.ListVolumesRequest) (*nodepb.VolumesReply, error) {
	return s.after(ctx, func() error { return nil })
}

// Add implements [nodepb.VolumesServer]. Paths, endpoints and credentials come from the configuration file, never from the caller.
func (s Server) Add(ctx context.Context, req *nodepb.AddVolumeRequest) (*nodepb.VolumesReply, error) {
	return s.after(ctx, func() error {
		c, err := s.Service.addable(ctx, req)
		if err != nil {
			return err
		}
		return s.Service.Add(ctx, c)
	})
}

// addable returns the volume of a request as the configuration file describes it now.
func (s *Service) addable(ctx context.Context, req *nodepb.AddVolumeRequest) (c config.Volume, err error) {
	cfg := s.set.cfg
	if cfg.File() != "" {
		if cfg, err = config.Load(cfg.File()); err != nil {
			return c, fmt.Errorf("%v: %w", err, rpc.ErrState)
		}
	}
	i := slices.IndexFunc(cfg.Volumes, func(v config.Volume) bool { return v.Name == req.GetName() })
	if i < 0 {
		return c, fmt.Errorf("volume %.40q: describe it under volumes in %s first: %w", req.GetName(), cfg.File(), rpc.ErrNotFound)
	}
	return cfg.Volumes[i], s.set.checkLock(ctx, cfg.Volumes[i], req.GetObjectLockDays())
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Volumes_Add_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.AddVolumeRequest) error {
			_, err := s.addable(ctx, req)
			return err
		}),
		nodepb.Volumes_GiveUp_FullMethodName: call.CheckOf(func(_ context.Context, req *nodepb.GiveUpVolumeRequest) error {
			_, err := s.set.missingVolume(req.GetName())
			return err
		}),
	}
}

// Drain implements [nodepb.VolumesServer].
func (s Server) Drain(ctx context.Context, req *nodepb.DrainVolumeRequest) (*nodepb.VolumesReply, error) {
	return s.after(ctx, func() error { return s.Service.Drain(req.GetName(), req.GetUndo()) })
}

// Move implements [nodepb.VolumesServer].
func (s Server) Move(ctx context.Context, req *nodepb.MoveRepositoryRequest) (*nodepb.VolumesReply, error) {
	return s.after(ctx, func() error { return s.Service.Move(ctx, req.GetRepository(), req.GetVolume()) })
}

// GiveUp implements [nodepb.VolumesServer].
func (s Server) GiveUp(ctx context.Context, req *nodepb.GiveUpVolumeRequest) (*nodepb.VolumesReply, error) {
	return s.after(ctx, func() error { return s.Service.GiveUp(req.GetName(), req.GetAcceptLoss()) })
}

// Status describes the volumes and what lies on them. It asks no object store.
func (s *Service) Status(ctx context.Context) (*nodepb.VolumesReply, error) {
	set, now := s.set, time.Now()
	entries, err := set.entries(ctx)
	if err != nil {
		return nil, err
	}
	reply, used := &nodepb.VolumesReply{}, map[string]uint32{}
	s.mu.Lock()
	for _, id := range slices.Sorted(maps.Keys(entries)) {
		e := entries[id]
		x := &nodepb.StoredRepository{Id: id, Held: e.Held, Volume: e.Volume, MovingTo: e.Target, Refilling: e.Refill}
		if err := s.failures[id]; err != nil {
			x.Failure = strings.ToValidUTF8(err.Error(), "?")
		} else if lock := s.locked[id].Lock; lock != nil {
			x.Failure = fmt.Sprintf("on %s, %v", strings.Join(e.Others, ", "), lock)
		}
		reply.Repositories = append(reply.Repositories, x)
		for _, name := range append([]string{e.Volume}, e.Others...) {
			used[name]++
		}
	}
	s.mu.Unlock()
	for _, v := range set.all() {
		x := &nodepb.Volume{Name: v.Name, Location: v.Location(), State: "new", Repositories: used[v.Name], ObjectLockDays: v.lockDays.Load()}
		if reply.Volumes = append(reply.Volumes, x); !v.added() {
			continue
		}
		size, err := set.space(v, "")
		x.FreeBytes, x.UsedBytes = uint64(size.FreeBytes), uint64(size.UsedBytes)
		refusal := v.writeFault()
		switch draining := set.state.Load().Volumes[v.Name].Draining; {
		case draining && used[v.Name] == 0:
			x.State = "drained"
		case err != nil:
			x.State, x.Problem = "unreachable", strings.ToValidUTF8(err.Error(), "?")
		case refusal != nil:
			x.State, x.Problem = "read-only", strings.ToValidUTF8(refusal.Error(), "?")
		case draining:
			x.State = "draining"
		default:
			x.State, x.FullAtMillis = "ready", call.MillisOf(set.history.fullAt(v.Name, now, size.UsedBytes, set.room(v, size)))
		}
	}
	return reply, nil
}

// Alarms returns what is wrong with volumes, without contacting any.
func (s *Service) Alarms() (faults []error) {
	set, st := s.set, s.set.state.Load()
	for _, v := range set.all()[1:] {
		switch {
		case !v.added():
			faults = append(faults, message.New("volume.unused", "volume", v.Name))
		case st.drained(v.Name):
		case v.lastFault() != nil:
			faults = append(faults, message.New("volume.unreachable", "volume", v.Name))
		case v.writeFault() != nil:
			faults = append(faults, message.New("volume.read_only", "volume", v.Name))
		}
	}
	s.mu.Lock()
	for _, id := range slices.Sorted(maps.Keys(s.failures)) {
		if !errors.Is(s.failures[id], errBusy) {
			faults = append(faults, message.New("volume.move_failed", "repository", id))
		}
	}
	s.mu.Unlock()
	set.mu.Lock()
	for _, location := range slices.Sorted(maps.Keys(set.strays)) {
		faults = append(faults, message.New("volume.second_copy", "location", location))
	}
	set.mu.Unlock()
	return faults
}

// SpaceAlarms returns one if all volumes are full.
func (s *Service) SpaceAlarms() []error {
	if len(s.set.all()) > 1 {
		if room, err := s.set.total(OwnDir, true); err == nil && room < growthBytes {
			return []error{message.New("volume.all_full")}
		}
	}
	return nil
}
