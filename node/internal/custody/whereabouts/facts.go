package whereabouts

import (
	"slices"
	"strconv"

	"dengbei/node/nodepb"
)

// entry is what one command registers.
type entry struct {
	AtMillis int64  `json:"at_millis"`
	Facts    []fact `json:"facts"`
	Complete bool   `json:"complete,omitempty"` // it ends the first evaluation; what follows was discovered later
}

// fact is one line of an entry.
type fact struct {
	Kind    string  `json:"kind"`
	Subject string  `json:"subject,omitempty"`
	Value   string  `json:"value,omitempty"`
	Number  string  `json:"number,omitempty"` // of a medium, as it was listed then
	Place   string  `json:"place,omitempty"`  // of a medium, with its set
	Millis  []int64 `json:"millis,omitempty"` // when a record was given out
}

// Kinds of facts, with their subjects and values. They are stored: add, never rename.
const (
	kindMachine      = "machine"       // a server ID, and its [Role]
	kindReplica      = "replica"       // the server ID of a member whose registry had a purged record
	kindName         = "name"          // a centre's code, and its name
	kindMediaHolder  = "media_holder"  // the code and name of an archive that gets the repository on media
	kindMedium       = "medium"        // see [Service.identity], and a [Finding]
	kindGivenOut     = "given_out"     // a record's number
	kindUnknownMedia = "unknown_media" // no subject; the days of the reports on carriers that cannot be read, or nothing once all can
	kindReturned     = "returned"      // the newest manifest when the content was found to be back; returnFound, and later returnDeleted
	kindTraced       = "traced"        // a repository that was sealed as untraced, and the late order after which nothing was left there
)

func (f fact) isDiscoverable() bool {
	return slices.Contains([]string{kindMedium, kindGivenOut, kindUnknownMedia, kindReturned, kindTraced}, f.Kind)
}

// Role says why a machine is on a paper.
type Role string

// The roles. They are stored: add, never rename.
const (
	Owner   Role = "owner"   // it has issued the order
	Holder  Role = "holder"  // it had the content
	Allowed Role = "allowed" // it may have fetched the content; only its answer tells
)

// Finding is what is known of a medium.
type Finding string

// The findings. They are stored: add, never rename.
const (
	Has     Finding = "has"
	MayHave Finding = "may_have"
	Cleared Finding = "cleared" // it was listed as [MayHave], and has turned out not to have the content
)

// Facts is what the entries of one order say together.
type Facts struct {
	Machines     []Machine
	Replicas     []string          // of a purge
	MediaHolders []string          // of a purge
	Names        map[string]string // of centres, by code
	Media        []Medium
	GivenOut     []GivenOut
	UnknownMedia string // days from which media may be missing in Media; empty if there are none
	Returns      []Return
	Traced       []Traced

	Provisional bool // they are not registered, so a later paper may differ
}

// Machine is a member that had the files of an order, or may have had them.
type Machine struct {
	ID   string // server ID
	Role Role
}

// Medium is a carrier that was listed for an order.
type Medium struct {
	Number, Place   string // when it was listed
	Finding         Finding
	FoundAtMillis   int64 // 0 if the first evaluation has listed it
	ClearedAtMillis int64

	identity string
}

// GivenOut is restores, exports and readers' copies of one record. Those that were discovered later are listed apart.
type GivenOut struct {
	Number        string
	AtMillis      []int64
	FoundAtMillis int64 // 0 if the first evaluation has listed them
}

// Discoveries dates the copies that were given out and became known only later. [Carriers] has the notes on media.
func (all *Facts) Discoveries() (events []*nodepb.LaterEvent) {
	for _, g := range all.GivenOut {
		if g.FoundAtMillis != 0 {
			events = append(events, &nodepb.LaterEvent{AtMillis: g.FoundAtMillis, Kind: "given_out", Subject: g.Number, Detail: strconv.Itoa(len(g.AtMillis))})
		}
	}
	return events
}

func isEvaluated(entries []entry) bool {
	return slices.ContainsFunc(entries, func(e entry) bool { return e.Complete })
}

// factsOf adds up entries, oldest first.
func factsOf(entries []entry) *Facts {
	all, evaluated := &Facts{Names: map[string]string{}}, false
	for _, e := range entries {
		var foundAt int64
		if evaluated {
			foundAt = e.AtMillis
		}

		for _, f := range e.Facts {
			// An entry repeats those that could not be read when it was made. Once they can, the first evaluation counts again.
			isRepeated := all.knows(f) || (evaluated && !f.isDiscoverable())
			if !isRepeated {
				all.add(f, foundAt)
			}
		}
		evaluated = evaluated || e.Complete
	}
	return all
}

// knows reports whether a fact would add nothing.
func (all *Facts) knows(f fact) bool {
	switch f.Kind {
	case kindMachine:
		return slices.ContainsFunc(all.Machines, func(m Machine) bool { return m.ID == f.Subject })
	case kindReplica:
		return slices.Contains(all.Replicas, f.Subject)
	case kindMediaHolder:
		return slices.Contains(all.MediaHolders, f.Subject)
	case kindName:
		return all.Names[f.Subject] != ""
	case kindMedium:
		return !supersedes(Finding(f.Value), all.medium(f.Subject))
	case kindGivenOut:
		return len(all.uncounted(f)) == 0
	case kindUnknownMedia:
		return all.UnknownMedia == f.Value
	case kindReturned:
		return all.knowsReturn(f)
	case kindTraced:
		return all.TracedBy(f.Subject) != 0
	}
	return true
}

// supersedes reports whether a finding tells more about a medium, which is nil if it is not listed. A doubt never undoes an answer.
func supersedes(finding Finding, known *Medium) bool {
	if known == nil {
		return finding != Cleared
	}
	proven := finding == Has && known.Finding != Has
	cleared := finding == Cleared && known.Finding == MayHave
	return proven || cleared
}

func (all *Facts) add(f fact, foundAtMillis int64) {
	switch f.Kind {
	case kindMachine:
		all.Machines = append(all.Machines, Machine{ID: f.Subject, Role: Role(f.Value)})
	case kindReplica:
		all.Replicas = append(all.Replicas, f.Subject)
	case kindMediaHolder:
		all.MediaHolders = append(all.MediaHolders, f.Subject)
	case kindName:
		all.Names[f.Subject] = f.Value
	case kindMedium:
		all.addMedium(f, foundAtMillis)
	case kindGivenOut:
		all.addGivenOut(f, foundAtMillis)
	case kindUnknownMedia:
		all.UnknownMedia = f.Value
	case kindReturned:
		all.addReturn(f, foundAtMillis)
	case kindTraced:
		all.Traced = append(all.Traced, Traced{Repository: f.Subject, Order: sequenceOf(f.Value), AtMillis: foundAtMillis})
	}
}

func (all *Facts) medium(identity string) *Medium {
	if i := slices.IndexFunc(all.Media, func(m Medium) bool { return m.identity == identity }); i >= 0 {
		return &all.Media[i]
	}
	return nil
}

func (all *Facts) addMedium(f fact, foundAtMillis int64) {
	known := all.medium(f.Subject)
	if known == nil {
		all.Media = append(all.Media, Medium{Number: f.Number, Place: f.Place, Finding: Finding(f.Value), FoundAtMillis: foundAtMillis, identity: f.Subject})
		return
	}

	known.Finding, known.ClearedAtMillis = Finding(f.Value), 0
	if known.Finding == Cleared {
		known.ClearedAtMillis = foundAtMillis
	}
}

func (all *Facts) addGivenOut(f fact, foundAtMillis int64) {
	times := all.uncounted(f)
	i := slices.IndexFunc(all.GivenOut, func(g GivenOut) bool { return g.Number == f.Subject && g.FoundAtMillis == foundAtMillis })
	if i < 0 {
		all.GivenOut = append(all.GivenOut, GivenOut{Number: f.Subject, AtMillis: times, FoundAtMillis: foundAtMillis})
		return
	}
	all.GivenOut[i].AtMillis = append(all.GivenOut[i].AtMillis, times...)
}

// uncounted returns those of the times at which a record was given out that are not listed yet. One instant can occur several times.
func (all *Facts) uncounted(f fact) (millis []int64) {
	listed := map[int64]int{}
	for _, g := range all.GivenOut {
		if g.Number != f.Subject {
			continue
		}
		for _, at := range g.AtMillis {
			listed[at]++
		}
	}

	for _, at := range f.Millis {
		if listed[at]--; listed[at] < 0 {
			millis = append(millis, at)
		}
	}
	return millis
}

// unknown returns those of some findings that add something. A medium in doubt that is no longer among them is cleared, unless reports on
// carriers cannot be read.
func (all *Facts) unknown(found []fact) []fact {
	unread := slices.ContainsFunc(found, func(f fact) bool { return f.Kind == kindUnknownMedia && f.Value != "" })
	for _, m := range all.Media {
		isFound := slices.ContainsFunc(found, func(f fact) bool { return f.Kind == kindMedium && f.Subject == m.identity })
		if !isFound && !unread {
			found = append(found, fact{Kind: kindMedium, Subject: m.identity, Value: string(Cleared)})
		}
	}
	return slices.DeleteFunc(found, all.knows)
}

// maxEntryBytes keeps an entry below the 128 KiB of a sealed value, although JSON escapes its text twice.
const maxEntryBytes = 32 << 10

// size is about that of a fact in JSON.
func (f fact) size() int {
	return 80 + len(f.Subject) + len(f.Value) + len(f.Number) + len(f.Place) + 14*len(f.Millis)
}

// split returns the entries that register some facts. The first evaluation has one even if there are no facts.
func split(facts []fact, atMillis int64, first bool) (entries []entry) {
	if len(facts) == 0 && !first {
		return nil
	}

	current, size := entry{AtMillis: atMillis}, 0
	for _, f := range facts {
		if size > 0 && size+f.size() > maxEntryBytes {
			entries = append(entries, current)
			current, size = entry{AtMillis: atMillis}, 0
		}
		current.Facts, size = append(current.Facts, f), size+f.size()
	}
	current.Complete = first
	return append(entries, current)
}
