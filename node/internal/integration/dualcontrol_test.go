package integration

import (
	"fmt"
	"google.golang.org/protobuf/proto"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/registry/registrypb"
)

// twoOfficerMethods returns an empty request of each.
func twoOfficerMethods(t *testing.T) map[string]protoreflect.Message {
	all := map[string]protoreflect.Message{}
	for _, method := range access.Methods() {
		if access.Of(method).Review != nil {
			input, err := protoregistry.GlobalTypes.FindMessageByName(access.Descriptor(method).Input().FullName())
			if err != nil {
				t.Fatal(err)
			}
			all[access.Short(method)] = input.New()
		}
	}
	return all
}

// eachValue sets one field of m after the other to a first and a second value, and calls f after each.
func eachValue(m protoreflect.Message, path string, f func(path string)) {
	for i := range m.Descriptor().Fields().Len() {
		field := m.Descriptor().Fields().Get(i)
		name := path + string(field.Name())
		switch {
		case field.Message() != nil && field.IsList():
			eachValue(m.Mutable(field).List().AppendMutable().Message(), name+".", f)
		case field.Message() != nil:
			eachValue(m.Mutable(field).Message(), name+".", f)
		case field.Kind() == protoreflect.BoolKind:
			m.Set(field, protoreflect.ValueOfBool(true))
			f(name)
		default:
			for n := 1; n <= 2; n++ {
				v := protoreflect.ValueOf(map[protoreflect.Kind]any{
					protoreflect.StringKind: fmt.Sprint("甲", n), protoreflect.BytesKind: []byte{byte(n)}, protoreflect.Int64Kind: int64(n) * 86400_000,
					protoreflect.Uint64Kind: uint64(n), protoreflect.Uint32Kind: uint32(n), protoreflect.Int32Kind: int32(n),
					protoreflect.Sint32Kind: int32(n), protoreflect.DoubleKind: float64(n), protoreflect.EnumKind: protoreflect.EnumNumber(n),
				}[field.Kind()])
				if field.IsList() {
					m.Mutable(field).List().Append(v)
				} else {
					m.Set(field, v)
				}
				f(name)
			}
		}
	}
}

func TestTheSentenceOfAReviewCoversEveryField(t *testing.T) {
	assigned := []string{ // the node drops them
		"agreement.owner_approved_at_millis", "agreement.holder_approved_at_millis",
		"agreements.owner_approved_at_millis", "agreements.holder_approved_at_millis",
	}
	raw, english := regexp.MustCompile(`\[\w+: |[{}]`), regexp.MustCompile(`[a-z]{3}`)
	for _, lang := range []string{"zh-CN", "en"} {
		for method, request := range twoOfficerMethods(t) {
			say := func() string {
				return dualcontrol.Sentence(lang, method, request.Interface(), "330000", func(string) string { return "" })
			}
			last := say()
			eachValue(request, "", func(field string) {
				now := say()
				if now == last && !slices.Contains(assigned, field) || raw.MatchString(now) || lang != "en" && english.MatchString(now) {
					t.Fatalf("node/internal/host/declaration/locale/%s.json does not describe %s of %s: %s", lang, field, method, now)
				}
				last = now
			})
			if last == "" {
				t.Errorf("node/internal/host/declaration/locale/%s.json does not describe %s", lang, method)
			}
		}
	}
	forged := &nodepb.AccountRequest{Account: "x”。不注销“y\n"}
	if got := dualcontrol.Sentence("zh-CN", "Accounts/Close", forged, "330000", func(string) string { return "" }); got != "永久注销账户“x’。不注销‘y\ufffd”。" {
		t.Errorf("a value leaves its quotation marks: %s", got)
	}
}

// Clients depend on whether a released method is collected. A new method needs no entry here.
func TestSecretsAndStreamsAreCollected(t *testing.T) {
	requests := twoOfficerMethods(t)
	for want, methods := range map[bool]string{
		true: "Accounts/Add Accounts/Reset Browsers/Invite Network/Invite Backups/Split CAEscrow/Split Backups/Recover Uses/Restore Items/Get Custody/Export",
		false: `Conversions/Start Custody/Accept Accounts/Close Accounts/Limit Network/PutAgreement Network/AutoApprove Network/AddRegistrant
			Network/RotateKeys Network/RotateLogKey Network/RotateCredential Network/RotateGossipKey Network/RotateCA Network/ChangeVote
			Registrants/Change Registrants/Propose Rollbacks/Release Reinstatement/Decide Purges/Unblock Divisions/Import Divisions/Consent Closures/Offer Closures/Accept`,
	} {
		for method := range strings.FieldsSeq(methods) {
			if request, ok := requests[method]; !ok || dualcontrol.Collected(access.Full(method), request.Interface()) != want {
				t.Errorf("%s: want two officers, and collected: %t", method, want)
			}
		}
	}
}

func TestAReviewHasLabelledLinesWithoutIDs(t *testing.T) {
	say := func(lang, method string, request proto.Message) (text string) {
		for _, line := range dualcontrol.Lines(lang, method, request, "330000", func(string) string { return "" }) {
			text += line.GetLabel() + "|" + line.GetText() + "\n"
		}
		return text
	}

	answer := &nodepb.AnswerImportRequest{Id: "0123456789ab", Items: []string{"a"}, Answer: "cleared", Reason: "已核实。⟨上级⟩\t同意"}
	wantEqual(t, "the lines", say("zh-CN", "Imports/Answer", answer), "事项|答复存量导入中的 1 件：予以导入。\n理由|“已核实。⟨上级⟩\ufffd同意”。\n")

	several := say("en", "Network/AcceptAgreements", &nodepb.AcceptAgreementsRequest{Agreements: []*registrypb.Agreement{{Id: "a"}, {Id: "b"}}})
	wantEqual(t, "the agreements with a label", strings.Count(several, "Action|Agree"), 2)

	raw := regexp.MustCompile(`\[\w+: |[{}⟦⟧⟨⟩]|\|[。.]?\n|^\|`)
	for method, request := range twoOfficerMethods(t) {
		eachValue(request, "", func(string) {})
		for _, lang := range []string{"zh-CN", "en"} {
			if text := say(lang, method, request.Interface()); raw.MatchString(text) {
				t.Errorf("%s has a mark, an empty line or no label:\n%s", method, text)
			}
		}
	}
}
