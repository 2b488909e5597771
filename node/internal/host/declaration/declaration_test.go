package declaration

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"dengbei/node/nodepb"
	"dengbei/registry/text/locale"
)

func TestEveryMethodIsDeclared(t *testing.T) {
	all := methods(protoregistry.GlobalFiles)
	if len(all) == 0 {
		t.Fatal("no method was found")
	}
	for _, m := range all {
		if _, err := read(m); err != nil {
			t.Errorf("%s in %s: %v", m.FullName(), m.ParentFile().Path(), err)
		}
	}
}

func TestEveryTwoOfficerMethodHasALabelAndASentence(t *testing.T) {
	for _, lang := range locale.Languages() {
		for method, rule := range All() {
			e := Catalogue()[lang][strings.TrimPrefix(method, "/dengbei.node.v1.")]
			if rule.GetReview() != nil && (e.Label == "" || e.Sentence == "") {
				t.Errorf("locale/%s.json has %+v for %s; want a label and a sentence", lang, e, method)
			}
		}
	}
}

// redeclared is a method with other options.
type redeclared struct {
	protoreflect.MethodDescriptor
	options *descriptorpb.MethodOptions
}

func (m redeclared) Options() proto.Message { return m.options }

func TestOnlyAValidDeclarationCounts(t *testing.T) {
	const write = "roles: OPERATOR audit: WRITE "
	for _, tt := range []struct{ name, method, rule, wantErr string }{
		{"one officer", "Accounts.Close", write + `object: "account" compare: ACCOUNT`, ""},
		{"a secret reply", "Accounts.Reset", write + `review {by: SECURITY secret_reply: true}`, ""},
		{"a stream", "Uses.Restore", write + `review {by: SECURITY}`, ""},
		{"no option", "Accounts.Close", "", "needs the option"},
		{"no roles", "Accounts.Close", "audit: WRITE", "needs the option"},
		{"no audit rule", "Accounts.Close", "roles: OPERATOR", "needs the option"},
		{"an unknown object", "Accounts.Close", write + `object: "account.name"`, "does not exist"},
		{"a secret in the audit log", "Accounts.SignIn", write + `object: "password"`, "is a secret"},
		{"nothing to compare", "Accounts.Close", write + "compare: ACCOUNT", "compare needs"},
		{"a read that compares", "Accounts.Close", `roles: OPERATOR audit: READ object: "account" compare: ACCOUNT`, "compare needs"},
		{"no approver", "Accounts.Close", write + "review {secret_reply: false}", "needs by"},
		{"a misspelt condition", "Accounts.Close", write + `review {by: SECURITY secret_reply: false if_set: "acount" when: "x"}`, "does not exist"},
		{"a condition without words", "Accounts.Close", write + `review {by: SECURITY secret_reply: false if_set: "account"}`, "condition needs"},
		{"silent about the reply", "Accounts.Close", write + "review {by: SECURITY}", "state secret_reply"},
		{"a stored password", "Accounts.Reset", write + "review {by: SECURITY secret_reply: false}", "reply has a secret"},
		{"a nested secret in the request", "Settings.ChangeNotifications", write + "review {by: SECURITY secret_reply: true}", "would store"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName("dengbei.node.v1." + tt.method))
			if err != nil {
				t.Fatal(err)
			}
			m, rule := redeclared{d.(protoreflect.MethodDescriptor), &descriptorpb.MethodOptions{}}, &nodepb.MethodRule{}
			if err := prototext.Unmarshal([]byte(tt.rule), rule); err != nil {
				t.Fatal(err)
			}
			if tt.rule != "" {
				proto.SetExtension(m.options, nodepb.E_Rule, rule)
			}
			if _, err := read(m); (err == nil) != (tt.wantErr == "") || err != nil && !strings.Contains(err.Error(), tt.wantErr) {
				t.Errorf("read() = %v; want %q", err, tt.wantErr)
			}
			got := rulesOf([]protoreflect.MethodDescriptor{m})["/dengbei.node.v1."+strings.Replace(tt.method, ".", "/", 1)]
			if (got != nil) != (tt.wantErr == "") {
				t.Errorf("the rule in force is %v", got)
			}
		})
	}
}
