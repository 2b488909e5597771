package offsite

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
	"dengbei/replication/placement"
)

// planned is a plan with what it was made from.
type planned struct {
	*nodepb.RepositoryPlan
	situation placement.Situation
	media     []mediaCopy
	needed    uint64 // see [Service.neededSequence]
}

// findings are what this centre knows of a repository's copies beyond the registry.
type findings struct {
	holders    []*nodepb.Holder
	heardSince int64                      // a holder that has shown nothing since does not count
	readAt     int64                      // when the own copy was last read whole
	ownFault   string                     // why the own copy does not count
	seedings   map[string]*nodepb.Seeding // by holder
}

func (s *Service) findings(p planned) (f findings, err error) {
	f.heardSince = s.heardSince()
	r, err := s.ledger.State().Repository(p.GetRepository())
	if err != nil {
		return f, err
	}
	if f.holders, err = s.holdersOf(r); err != nil {
		return f, err
	}
	var scrub storage.ScrubProgress // not through ScrubState, which writes
	if err := datadir.LoadProgress(s.cfg, s.log, datadir.Scrubbed, r.GetId(), &scrub); err != nil {
		return f, err
	}
	if !scrub.Whole.After(time.Now()) {
		f.readAt = call.MillisOf(scrub.Whole)
	}
	if f.seedings, err = s.pendingSeedings(); err != nil {
		return f, err
	}
	f.ownFault, err = s.ownFault(r.GetId())
	return f, err
}

func (s *Service) ownFault(repository string) (string, error) {
	if missing, err := s.repos.Recovering(); err != nil || missing {
		return "failed", err
	}
	if s.repos.Unreachable(repository) {
		return "unreachable", nil
	}
	if damaged, err := s.repos.Damaged(repository); err != nil || damaged || s.storage.Incomplete(repository) {
		return "damaged", err
	}

	// The registration of a loss ends the known damage, and brings no file back.
	if lost, err := s.hasLostRecords(s.cfg.Centre, repository); err != nil || lost {
		return "damaged", err
	}
	return "", nil
}

// hasLostRecords reports whether a repository has any that its owner has not given up.
func (s *Service) hasLostRecords(owner, repository string) (bool, error) {
	lost, err := s.ledger.State().LostRecords(owner)
	isMissed := func(rec *registrypb.Record) bool {
		return rec.GetRepository() == repository && rec.GetGivenUpAtMillis() == 0
	}
	return slices.ContainsFunc(lost, isMissed), err
}

func (s *Service) heardSince() int64 {
	if s.cfg.AuditEvery <= 0 {
		return 0
	}
	return time.Now().Add(-auditSilent * s.cfg.AuditEvery).UnixMilli()
}

// SoundHolders returns the centres from which a recovery could fetch a repository: they have confirmed some of it, have failed no audit or
// drill, and were heard of lately.
func (s *Service) SoundHolders(r *registrypb.Repository) ([]*nodepb.Holder, error) {
	all, err := s.holdersOf(r)
	return slices.DeleteFunc(all, func(h *nodepb.Holder) bool { return against(h, s.heardSince()) != "" }), err
}

// against returns what speaks against a holder, which may be nil. The owner's pages warn of it before the registry gives the copy up.
func against(h *nodepb.Holder, heardSince int64) string {
	switch {
	case h.GetFault() == faultIncomplete:
		return "incomplete"
	case h.GetFault() != "" || h.GetDrillProblem() != "":
		return "failed"
	case h != nil && lastChecked(h) < heardSince:
		return "unheard"
	}
	return ""
}

// lastChecked returns when a holder last showed its copy. A receipt that is dated more than a day ahead was signed under a wrong clock, and
// would keep a silent holder counted until that date.
func lastChecked(h *nodepb.Holder) (millis int64) {
	if h.GetConfirmedAtMillis() > time.Now().Add(24*time.Hour).UnixMilli() {
		return h.GetProvenAtMillis()
	}
	return max(h.GetProvenAtMillis(), h.GetConfirmedAtMillis())
}

// assess decides which copies count for the class at the backup of a sequence, and why the others do not. The plan's order puts its own
// choice first, so the count agrees with its shortfalls.
func (p planned) assess(f findings, sequence uint64) *nodepb.RepositorySafety {
	s, class := &p.situation, p.GetClass()
	own := &nodepb.CopyStanding{Kind: "own", Centre: s.Owner.Code, Site: s.Owner.Domains[placement.Site], Class: class.GetName(),
		CheckedAtMillis: f.readAt}
	r := &nodepb.RepositorySafety{Repository: p.GetRepository(), Class: class.GetName(), SizeBytes: p.GetSizeBytes(), Counted: 1,
		Wanted: max(class.GetCopies(), 1) - 1, RemoteWanted: class.GetRemote(), Shortfalls: p.GetShortfalls(), Standings: []*nodepb.CopyStanding{own}}
	if f.ownFault != "" {
		own.Obstacle, r.Counted = f.ownFault, 0
	}
	var counted []placement.Centre
	whole := map[string]bool{}
	for _, c := range p.GetCopies() {
		x, centre, unfit := p.standing(c, counted)
		flaw := f.flaw(x, c, p.GetRepository(), sequence)
		if whole[x.GetCentre()] { // one archive has one copy, however that gets there
			continue
		}
		if flaw == "" && c.GetRole() != string(placement.Spare) && unfit != "doubted" {
			whole[x.GetCentre()] = true
		}
		if x.Obstacle = cmp.Or(unfit, flaw); x.GetObstacle() == "" && len(x.GetNear()) == 0 {
			r.Remote++
		}
		if x.GetSharesWith() != "" && (x.GetObstacle() == "" || x.GetObstacle() == "spare") {
			x.Obstacle = "shared"
		}
		if r.Standings = append(r.Standings, x); x.GetObstacle() == "" {
			counted, r.Counted = append(counted, centre), r.GetCounted()+1
		}
	}
	r.Copies = uint32(len(whole))
	r.Met = f.ownFault == "" && len(r.GetShortfalls()) == 0 && r.GetCounted() > r.GetWanted() && r.GetRemote() >= r.GetRemoteWanted()
	return r
}

// standing applies the placement rules to one copy of the plan.
func (p planned) standing(c *nodepb.PlannedCopy, counted []placement.Centre) (x *nodepb.CopyStanding, _ placement.Centre, unfit string) {
	s := &p.situation
	for _, h := range p.media {
		if h.Code != c.GetCentre() || c.GetRole() != string(placement.Media) && c.GetReason() != h.Fault {
			continue
		}
		x, _ = standingAt(s, h.Candidate, counted)
		if x.Kind, x.Name, x.CheckedAtMillis = "media", h.name, h.verifiedAtMillis; h.Sequence == 0 {
			unfit = "no_receipt"
		} else if h.Fault != "" {
			unfit = "unsound"
		}
		return x, h.Centre, unfit
	}
	candidate := s.Candidates[slices.IndexFunc(s.Candidates, func(x placement.Candidate) bool { return x.Code == c.GetCentre() })]
	if x, unfit = standingAt(s, candidate, counted); unfit == "" && c.GetRole() == string(placement.Spare) {
		unfit = "spare"
	}
	return x, candidate.Centre, unfit
}

func standingAt(s *placement.Situation, c placement.Candidate, counted []placement.Centre) (x *nodepb.CopyStanding, unfit string) {
	x = &nodepb.CopyStanding{Kind: "centre", Centre: c.Code, Site: c.Domains[placement.Site], Class: s.Class.Name,
		DistanceKm: int32(placement.Distance(s.Owner, c.Centre)), WantedKm: uint32(s.Class.DistanceKM)}
	unfit, x.SharesWith, x.Near = s.Obstacles(c, counted)
	return x, unfit
}

// flaw returns why a copy is not known to be whole, and notes in x when it was last checked.
func (f findings) flaw(x *nodepb.CopyStanding, c *nodepb.PlannedCopy, repository string, sequence uint64) string {
	var h *nodepb.Holder
	i := slices.IndexFunc(f.holders, func(h *nodepb.Holder) bool { return h.GetCentre() == x.GetCentre() })
	if i >= 0 && x.GetKind() == "centre" {
		h = f.holders[i]
		x.CheckedAtMillis = lastChecked(h)
	}
	objection := against(h, f.heardSince)
	switch {
	case objection != "" && objection != "unheard":
	case c.GetSequence() < sequence && x.GetKind() == "centre" && travelsByDrive(f.seedings[x.GetCentre()], repository, c.GetSequence()):
		return "seeding"
	case c.GetSequence() == 0 && sequence > 0:
		return "no_receipt"
	case c.GetSequence() < sequence:
		return "behind"
	}
	return objection
}

// Standings says how each copy of a record of this centre counts.
func (s *Service) Standings(rec *registrypb.Record) ([]*nodepb.CopyStanding, error) {
	state := s.ledger.State()
	r, err := state.Repository(rec.GetRepository())
	if err != nil {
		return nil, err
	}
	facts, err := assignment.Read(&state.Reader)
	if err != nil {
		return nil, err
	}
	p, err := s.plan(facts, r)
	if err != nil {
		return nil, err
	}
	f, err := s.findings(p)
	if err != nil {
		return nil, err
	}
	return p.assess(f, rec.GetManifestSequence()).GetStandings(), nil
}

// candidates says for each class how a whole copy would count at each other member. An agreement is not made yet, so only its place matters.
func (s *Service) candidates() (all []*nodepb.CopyStanding, _ error) {
	state := s.ledger.State()
	facts, err := assignment.Read(&state.Reader)
	if err != nil {
		return nil, err
	}
	rules, err := state.Protection()
	if err != nil {
		return nil, err
	}
	for _, class := range rules.GetClasses() {
		situation, err := facts.Situation(s.unmade(class.GetName()))
		if err != nil {
			return nil, err
		}
		for _, c := range facts.Members() {
			if x, _ := standingAt(&situation, c, nil); c.Code != s.cfg.Centre {
				if all = append(all, x); x.GetSharesWith() != "" {
					x.Obstacle = "shared"
				}
			}
		}
	}
	return all, nil
}

// unmade stands for a repository that this centre does not have yet.
func (s *Service) unmade(class string) *registrypb.Repository {
	return &registrypb.Repository{Id: s.cfg.Centre + "-unmade", Owner: s.cfg.Centre, Class: class}
}

// setStandings judges the sets of carriers that the centre keeps itself. A readable set is no copy of a repository, so no class counts it.
func setStandings(all *carrier.Inventory, plans []planned, beforeSplit map[string]bool, now time.Time) []*nodepb.CopyStanding {
	sets := map[string]*nodepb.CopyStanding{}
	for _, e := range all.Only(func(e *carrier.Entry) bool { return !e.Away() && !e.Gone && e.GivenUp == "" }).Entries() {
		x := cmp.Or(sets[e.Set], &nodepb.CopyStanding{Kind: "set", Name: strings.ToUpper(e.Set), DistanceKm: -1})
		sets[e.Set], x.Site, x.CheckedAtMillis = x, cmp.Or(e.Place, x.GetSite()), max(x.GetCheckedAtMillis(), call.MillisOf(e.ReadAt))
		if e.Kind == carrier.Readable {
			x.Obstacle = "spare"
		}
	}
	index := all.Only(func(e *carrier.Entry) bool { return e.Kind == "" })
	for _, p := range plans {
		has := setsOf(index, p.GetRepository())
		for name, x := range sets {
			var set *nodepb.CarrierSet
			if i := slices.IndexFunc(has, func(s *nodepb.CarrierSet) bool { return s.GetSet() == name }); i >= 0 {
				set = has[i]
			}
			x.Obstacle = cmp.Or(x.GetObstacle(), setObstacle(p.forRecords(), set, beforeSplit[name], now))
		}
	}
	return slices.SortedFunc(maps.Values(sets), func(a, b *nodepb.CopyStanding) int { return cmp.Compare(a.GetName(), b.GetName()) })
}

// setObstacle says why a set, which may be nil, does not count for a repository. Only a class that asks for carriers lets one lag.
func setObstacle(p *nodepb.RepositoryPlan, set *nodepb.CarrierSet, beforeSplit bool, now time.Time) string {
	class, behind := p.GetClass(), set.GetSequence() < p.GetSequence()
	switch {
	case set == nil:
		return "unsound"
	case beforeSplit:
		return "split"
	case class.GetMedia() == 0 && behind:
		return "behind"
	case class.GetMedia() > 0 && !set.GetOtherMedium():
		return "drive"
	case behind && !now.Before(time.UnixMilli(set.GetWrittenAtMillis()).AddDate(0, 0, int(class.GetMediaDays()))):
		return "old"
	}
	return ""
}
