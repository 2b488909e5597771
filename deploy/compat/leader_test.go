//go:build e2e

package compat

import (
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// TestEitherLeader checks that each kind of command and event is refused while a member runs a release, or is admitted by that release too and
// applied alike. Valid commands come from the registry's golden logs, and the first of each kind is varied field by field.
func TestEitherLeader(t *testing.T) {
	precedingRelease(t, func(t *testing.T, old build) {
		program := filepath.Join(t.TempDir(), "leader")
		source := filepath.Join(current.src, "deploy", "compat", "testdata", "leader", "main.go")
		mustOutput(t, old.src, "go", slices.Concat(releaseOf(old.name).BuildArgs(program), []string{source})...)
		logs, err := filepath.Glob(filepath.Join(current.src, "registry", "internal", "testdata", "logs", "*.log"))
		check(t, err)
		// No leader is asked about these two: the first precedes all members, and the second is written into the log of a stopped node.
		settled := map[string]bool{"found_network": true, "recover_network": true}
		open := emptyCommands()
		for _, path := range slices.Backward(logs) { // the newest has the most kinds
			p := startPair(t, program, uint32(old.level), settled)
			for _, c := range commandsOf(t, path) {
				p.propose(c)
				if open = slices.DeleteFunc(open, func(c *registrypb.Command) bool { return settled[kindOf(c)] || p.held(c) }); len(open) == 0 {
					return
				}
			}
		}
		for _, c := range open {
			t.Errorf("%s is not refused until all are upgraded, and no golden log has one that both admit", kindOf(c))
		}
	})
}

func commandKinds() protoreflect.OneofDescriptor {
	return (&registrypb.Command{}).ProtoReflect().Descriptor().Oneofs().ByName("kind")
}

func kindOf(c *registrypb.Command) string {
	return string(c.ProtoReflect().WhichOneof(commandKinds()).Name())
}

// emptyCommands returns one of each kind.
func emptyCommands() (all []*registrypb.Command) {
	for i := range commandKinds().Fields().Len() {
		c := &registrypb.Command{}
		c.ProtoReflect().Mutable(commandKinds().Fields().Get(i))
		all = append(all, c)
	}
	return all
}

// commandsOf reads a golden log from its founding on: for each entry its index, a flag, its length and its bytes.
func commandsOf(t *testing.T, path string) (all []*registrypb.Command) {
	log, err := os.ReadFile(path)
	check(t, err)
	for len(log) > 0 {
		end := 13 + int(binary.BigEndian.Uint32(log[9:]))
		commands, _ := registry.DecodeEntry(log[13:end]) // some are damaged on purpose
		all, log = append(all, commands...), log[end:]
	}
	return all[slices.IndexFunc(all, func(c *registrypb.Command) bool { return c.GetFoundNetwork() != nil }):]
}

// pair is the same registry in this tree and in a release. Its members report the release's level.
type pair struct {
	t       *testing.T
	level   uint32
	state   *registry.State
	to      *gob.Encoder
	from    *gob.Decoder
	settled map[string]bool // kinds of commands
}

type leaderRequest struct {
	Entry []byte
	Apply bool // else it is only admitted
}

type leaderReply struct {
	Refusal    string
	Unreadable bool
	Chain      [32]byte
}

func startPair(t *testing.T, program string, level uint32, settled map[string]bool) *pair {
	state, err := registry.Open(t.TempDir(), registry.Options{
		CheckNote:      func(*registrypb.PublishCheckpoint) error { return nil },
		CheckTimestamp: func(*registrypb.Timestamp) error { return nil },
	})
	check(t, err)
	cmd := exec.Command(program, t.TempDir())
	cmd.Stderr = os.Stderr
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	check(t, errors.Join(errIn, errOut, cmd.Start()))
	t.Cleanup(func() { check(t, errors.Join(in.Close(), cmd.Wait(), state.Close())) })
	return &pair{t, level, state, gob.NewEncoder(in), gob.NewDecoder(out), settled}
}

func (p *pair) encode(c *registrypb.Command) []byte {
	entry, err := registry.EncodeEntry(c)
	check(p.t, err)
	return entry
}

func (p *pair) ask(request leaderRequest) (reply leaderReply) {
	check(p.t, p.to.Encode(request))
	check(p.t, p.from.Decode(&reply))
	return reply
}

func (p *pair) held(c *registrypb.Command) bool {
	return errors.Is(p.state.AdmitLevel(c), registry.ErrLevel)
}

// propose compares both leaders on a command. Unless it is held it is applied even if they refuse it, since later commands build on it.
func (p *pair) propose(c *registrypb.Command) {
	if p.held(c) {
		return
	}
	admitted, readable := p.compare(kindOf(c), c)
	if admitted && !p.settled[kindOf(c)] {
		p.settled[kindOf(c)] = true
		p.vary(c, []protoreflect.FieldDescriptor{c.ProtoReflect().WhichOneof(commandKinds())})
		if c.GetPutEvent() != nil {
			for _, kind := range life.Observations() {
				other := proto.CloneOf(c)
				other.GetPutEvent().Kind = string(kind)
				if admitted, _ := p.compare("event "+string(kind), other); !admitted && !p.held(other) {
					p.t.Errorf("event %s is neither admitted nor refused for its level", kind)
				}
			}
		}
	}
	if readable {
		p.apply(c)
	}
	members, err := p.state.Members()
	check(p.t, err)
	for _, m := range members {
		if report := (&registrypb.ReportLevel{Code: m.GetCode(), Serial: m.GetSerial(), Level: p.level}); m.GetLevel() != p.level {
			p.apply(&registrypb.Command{AtMillis: p.state.NowMillis(), Kind: &registrypb.Command_ReportLevel{ReportLevel: report}})
		}
	}
}

func (p *pair) apply(c *registrypb.Command) {
	entry := p.encode(c)
	p.state.Apply([]registry.LogEntry{{Index: p.state.Applied() + 1, Data: entry}})
	if chain, _ := p.state.Chain(); p.ask(leaderRequest{entry, true}).Chain != chain {
		p.t.Fatalf("the states differ after %v", c)
	}
}

// compare reports whether this tree admits a command, and whether the release can read it.
func (p *pair) compare(what string, c *registrypb.Command) (admitted, readable bool) {
	err, old := p.state.Admit(c), p.ask(leaderRequest{Entry: p.encode(c)})
	// A varied field may only lack a new signature.
	if err == nil && old.Refusal != "" || errors.Is(err, registry.ErrSignature) && old.Unreadable {
		p.t.Errorf("%s is not refused until all are upgraded, and the release answers: %.200s", what, old.Refusal)
	}
	return err == nil, !old.Unreadable
}

// vary sets each field below path in a valid command: to its least value, and to the largest that this tree admits.
func (p *pair) vary(c *registrypb.Command, path []protoreflect.FieldDescriptor) {
	const most = 1 << 17
	fields := path[len(path)-1].Message().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		below, sizes := append(slices.Clone(path), f), []int{1}
		if f.Message() != nil && !slices.Contains(path, f) {
			p.vary(c, below)
		} else if p.state.Admit(withField(c, below, 1)) == nil {
			sizes = append(sizes, sort.Search(most, func(n int) bool { return p.state.Admit(withField(c, below, n+1)) != nil }))
		}
		for _, n := range sizes {
			p.compare(fmt.Sprintf("%s with %s of %d", kindOf(c), f.FullName(), n), withField(c, below, n))
		}
	}
}

// withField returns a copy of c in which the field at path has the value or the length n. Of a list it takes the first element.
func withField(c *registrypb.Command, path []protoreflect.FieldDescriptor, n int) *registrypb.Command {
	c = proto.CloneOf(c)
	m := c.ProtoReflect()
	for _, f := range path {
		switch {
		case f.IsList():
			list := m.Mutable(f).List()
			if list.Len() == 0 {
				list.Append(list.NewElement())
			}
			if f.Message() != nil {
				m = list.Get(0).Message()
			} else {
				list.Set(0, scalarLike(list.Get(0), n))
			}
		case f.Message() != nil:
			m = m.Mutable(f).Message()
		default:
			m.Set(f, scalarLike(m.Get(f), n))
		}
	}
	return c
}

func scalarLike(v protoreflect.Value, n int) protoreflect.Value {
	switch v.Interface().(type) {
	case bool:
		return protoreflect.ValueOfBool(true)
	case string:
		return protoreflect.ValueOfString(strings.Repeat("x", n))
	case []byte:
		return protoreflect.ValueOfBytes(make([]byte, n))
	case protoreflect.EnumNumber:
		return protoreflect.ValueOfEnum(protoreflect.EnumNumber(n))
	case int32:
		return protoreflect.ValueOfInt32(int32(n))
	case uint32:
		return protoreflect.ValueOfUint32(uint32(n))
	case int64:
		return protoreflect.ValueOfInt64(int64(n))
	default:
		return protoreflect.ValueOfUint64(uint64(n))
	}
}
