package node

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dengbei/chunkstore/chunktest"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// question is one call by one person.
type question struct {
	who, method string // as "Service/Method"
	request     proto.Message
}

// response is the replies to a question, or why it was refused.
type response struct {
	replies []proto.Message
	err     error
}

// questions returns the calls of every method that reads. Everybody sends its first request. Of those who may call it, the first sends all
// other requests, and the rest a third each, or all with DENGBEI_LONG=1.
func (c *usedCentre) questions() (all []question) {
	roles := staffRoles()
	people := strings.Fields("registrar custodian auditor operator security supervisor verifier limited reader unit stranger")
	sample := 3
	if os.Getenv(chunktest.EnvLong) == "1" {
		sample = 1
	}

	for _, full := range access.Methods() {
		method := access.Short(full)
		allowed := slices.DeleteFunc(slices.Clone(people), func(who string) bool { return !access.Allowed(full, []identity.Role{roles[who]}) })
		if !access.Reads(full) || access.Descriptor(full) == nil || len(allowed) == 0 {
			continue
		}
		if method == "Submissions/Watch" { // it waits for a state, and then shows what Submissions/Show does
			continue
		}

		for i, request := range c.requests(method) {
			for _, who := range people {
				if place := slices.Index(allowed, who); i == 0 || place == 0 || place > 0 && (i+place)%sample == 0 {
					all = append(all, question{who, method, request})
				}
			}
		}
	}
	return all
}

// requests returns an empty request, one for each flag, and one for each value that was noted for a field.
func (c *usedCentre) requests(method string) []proto.Message {
	service, _, _ := strings.Cut(method, "/")
	input := access.Descriptor(access.Full(method)).Input()
	all := append([]proto.Message{newMessage(input)}, c.specialRequests(method)...)

	for i := range input.Fields().Len() {
		field := input.Fields().Get(i)
		with := func(v protoreflect.Value) {
			m := newMessage(input)
			m.ProtoReflect().Set(field, v)
			all = append(all, m)
		}

		switch name := string(field.Name()); {
		case field.IsList():
		case field.Kind() == protoreflect.BoolKind:
			with(protoreflect.ValueOfBool(true))
		case field.Kind() == protoreflect.StringKind:
			for _, text := range slices.Concat(c.values[name], c.values[service+"."+name]) {
				with(protoreflect.ValueOfString(text))
			}
		}
	}
	return all
}

// specialRequests returns those that need more than one text or flag.
func (c *usedCentre) specialRequests(method string) (all []proto.Message) {
	switch method {
	case "Readers/Check":
		for _, id := range c.values["Items.id"] {
			all = append(all, &nodepb.CheckReaderRequest{Items: []string{id}})
		}
	case "Uses/Plan":
		for _, number := range c.values["number"] {
			all = append(all, &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{number}}, Reason: "核对"})
		}
	case "Corrections/Check":
		all = append(all, servicetest.CorrectionOf(c.values["Corrections.id"][0], "保管期限=10年"))
	case "Series/Versions":
		all = append(all, &nodepb.ListVersionsRequest{Registrant: usedUnit, Name: "db"})
	case "Imports/Preview":
		all = append(all, c.importSettings())
	case "ImportChecks/KeptOut":
		all = append(all, &nodepb.KeptOutRequest{Id: c.values["Imports.id"][0], Items: c.values["Imports.item"]})
	case "OfflineSets/Plan":
		all = append(all, c.offlineSet())
	case "Registrants/Reports":
		all = append(all, &nodepb.ReportsRequest{Year: 2025})
	case "Regions/Preview":
		all = append(all, &nodepb.PreviewRegionRequest{List: "330102"})
	case "Divisions/Preview":
		all = append(all, &nodepb.PreviewDivisionsRequest{Rows: []*registrypb.Division{{Code: "330102", Name: "新城区"}}})
	}
	return all
}

func (c *usedCentre) askAll(asked []question) []response {
	all := make([]response, len(asked))
	var calls errgroup.Group
	calls.SetLimit(4)
	for i, q := range asked {
		calls.Go(func() error {
			all[i] = c.ask(q)
			return nil
		})
	}
	_ = calls.Wait() // a refusal is a response
	return all
}

func (c *usedCentre) ask(q question) (a response) {
	method := access.Full(q.method)
	descriptor, conn := access.Descriptor(method), c.people[q.who].Conn()
	if !descriptor.IsStreamingServer() {
		reply := newMessage(descriptor.Output())
		if err := conn.Invoke(c.t.Context(), method, q.request, reply); err != nil {
			return response{err: err}
		}
		return response{replies: []proto.Message{reply}}
	}

	stream, err := conn.NewStream(c.t.Context(), &grpc.StreamDesc{ServerStreams: true}, method)
	if err == nil {
		err = stream.SendMsg(q.request)
	}
	for err == nil {
		reply := newMessage(descriptor.Output())
		if err = stream.RecvMsg(reply); err == nil {
			a.replies = append(a.replies, reply)
		}
	}
	if !errors.Is(err, io.EOF) {
		a.err = err
	}
	return a
}

// allowance is a part of the answers that may differ.
type allowance struct {
	// names are separated by spaces. Each is a field, "Message.field", or a method, whose refusals are still compared.
	names string

	// texts matches what is left out of any value or refusal.
	texts *regexp.Regexp

	// leaves reports whether a question, a reply or a message in it is left out. It may also change the message.
	leaves func(proto.Message) bool
}

// comparison tells answers apart.
type comparison struct {
	ignored map[string]bool
	texts   []*regexp.Regexp
	leaves  []func(proto.Message) bool
}

func newComparison(allowances []allowance) comparison {
	c := comparison{ignored: map[string]bool{}}
	for _, a := range allowances {
		for name := range strings.FieldsSeq(a.names) {
			c.ignored[name] = true
		}
		if a.texts != nil {
			c.texts = append(c.texts, a.texts)
		}
		if a.leaves != nil {
			c.leaves = append(c.leaves, a.leaves)
		}
	}
	return c
}

// facts returns what is compared of an answer, by the path of each value.
func (c comparison) facts(q question, a response) map[string]string {
	facts := map[string]string{}
	if a.err != nil {
		facts["refusal"] = rpc.ReasonOf(a.err) + ": " + a.err.Error()
	}
	if !c.ignored[q.method] {
		for i, reply := range a.replies {
			c.addMessage(facts, fmt.Sprintf("reply[%d]", i), proto.Clone(reply).ProtoReflect())
		}
	}

	for path := range facts {
		for _, pattern := range c.texts {
			facts[path] = pattern.ReplaceAllString(facts[path], "…")
		}
	}
	return facts
}

func (c comparison) leavesOut(m proto.Message) bool {
	return slices.ContainsFunc(c.leaves, func(leaves func(proto.Message) bool) bool { return leaves(m) })
}

// addMessage reports whether the message counts.
func (c comparison) addMessage(facts map[string]string, path string, m protoreflect.Message) bool {
	if c.leavesOut(m.Interface()) {
		return false
	}

	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		name := string(m.Descriptor().Name()) + "." + string(field.Name())
		switch path := path + " " + name; {
		case c.ignored[name]:
		case field.IsList():
			counted := 0
			for i := range v.List().Len() {
				if c.addValue(facts, fmt.Sprintf("%s[%d]", path, counted), v.List().Get(i)) {
					counted++
				}
			}
		case field.IsMap():
			v.Map().Range(func(key protoreflect.MapKey, v protoreflect.Value) bool {
				c.addValue(facts, fmt.Sprintf("%s[%s]", path, key), v)
				return true
			})
		default:
			c.addValue(facts, path, v)
		}
		return true
	})
	return true
}

func (c comparison) addValue(facts map[string]string, path string, v protoreflect.Value) bool {
	switch value := v.Interface().(type) {
	case protoreflect.Message:
		return c.addMessage(facts, path, value)
	case []byte:
		facts[path] = string(value)
	default:
		facts[path] = fmt.Sprint(value)
	}
	return true
}

// differences returns a sentence for each field that differs, by the field's name.
func (c comparison) differences(q question, before, now response) map[string]string {
	if c.leavesOut(q.request) || before.err == nil && now.err == nil && slices.EqualFunc(before.replies, now.replies, proto.Equal) {
		return nil
	}

	was, is := c.facts(q, before), c.facts(q, now)
	if was["refusal"] != is["refusal"] {
		was, is = map[string]string{"refusal": was["refusal"]}, map[string]string{"refusal": is["refusal"]}
	}

	found := map[string]string{}
	for _, path := range slices.Concat(slices.Sorted(maps.Keys(was)), slices.Sorted(maps.Keys(is))) {
		field, _, _ := strings.Cut(path[strings.LastIndex(path, " ")+1:], "[")
		if field == "refusal" {
			field = q.method
		}
		if a, b := was[path], is[path]; a != b && found[field] == "" {
			from := startOfDifference(a, b)
			found[field] = fmt.Sprintf("%s calls %s {%v}: %s was %.160q, and is %.160q", q.who, q.method, q.request, path, a[from:], b[from:])
		}
	}
	return found
}

// startOfDifference returns a place shortly before the first byte that differs.
func startOfDifference(a, b string) int {
	same := 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	return max(same-60, 0)
}
