package registry

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

const maxStepBytes = 32 << 10

// putStep appends a step to a matter. Of two with one number the first stays; which may follow which is the authority's own business.
func (t *tx) putStep(c *registrypb.Step) Result {
	if len(c.GetMatter()) != eventIDBytes || !validCode(c.GetCentre()) || !validID(c.GetKind()) || c.GetNumber() == 0 || len(c.GetSealed()) == 0 ||
		c.GetRegisteredAtMillis() != 0 || c.GetNumber() > 1 && !t.has(stepKey(c, c.GetNumber()-1)) {
		return refuse(RejectMalformed, "step %d of matter %x of %q", c.GetNumber(), c.GetMatter(), c.GetCentre())
	}
	if _, ok := t.member(c.GetCentre()); !ok {
		return refuse(RejectNotMember, "matter %x of %s", c.GetMatter(), c.GetCentre())
	}
	if t.has(stepKey(c, c.GetNumber())) {
		return Result{Existing: true}
	}
	s := proto.CloneOf(c)
	s.RegisteredAtMillis = t.meta.now
	t.set(stepKey(c, c.GetNumber()), marshal(s))
	return Result{}
}

func stepKey(s *registrypb.Step, number uint32) []byte {
	return binary.BigEndian.AppendUint32(key(keyStep, s.GetCentre(), s.GetMatter()), number)
}

func (s *State) admitStep(c *registrypb.Step) error {
	if n := len(c.GetSealed()); n > maxStepBytes {
		return fmt.Errorf("step of %d sealed bytes, at most %d: %w", n, maxStepBytes, ErrTooLarge)
	}
	return s.admitCode(c.GetCentre())
}

// Matters returns those of a centre whose IDs begin with prefix, oldest first, each as its steps.
func (r *Reader) Matters(centre string, prefix []byte) (all [][]*registrypb.Step, _ error) {
	if !validCode(centre) || len(prefix) > eventIDBytes {
		return nil, nil
	}
	steps, err := list(r, "matters of "+centre, key(keyStep, centre, prefix), func() *registrypb.Step { return &registrypb.Step{} }, nil)
	for i, s := range steps {
		if i == 0 || !bytes.Equal(s.GetMatter(), steps[i-1].GetMatter()) {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], s)
	}
	return all, err
}
