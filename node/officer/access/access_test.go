package access

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/replication/replicationpb"
)

func TestTableHasExactlyTheMethodsThatExist(t *testing.T) {
	exist := map[string]bool{REST("GET"): true, REST("HEAD"): true, REST("POST"): true, REST("DELETE"): true}
	for _, file := range []protoreflect.FileDescriptor{nodepb.File_node_nodepb_node_proto, replicationpb.File_replication_replicationpb_transfer_proto} {
		protoregistry.GlobalFiles.RangeFilesByPackage(file.Package(), func(f protoreflect.FileDescriptor) bool {
			for i := range f.Services().Len() {
				s := f.Services().Get(i)
				for j := range s.Methods().Len() {
					exist[fmt.Sprintf("/%s/%s", s.FullName(), s.Methods().Get(j).Name())] = true
				}
			}
			return true
		})
	}
	for m := range exist {
		if len(Of(m).Roles) == 0 {
			t.Errorf("%s is allowed to nobody: give it a valid option (rule)", m)
		}
	}
	for m := range rights() {
		if !exist[m] {
			t.Errorf("%s is in the table and in no service", m)
		}
	}
}

func TestAllowed(t *testing.T) {
	for _, tt := range []struct {
		name   string
		method string
		roles  []identity.Role
		want   bool
	}{
		{"a machine without a credential enrols", "/dengbei.node.v1.Enrolment/Enrol", nil, true},
		{"and does nothing else", "/dengbei.node.v1.Network/Members", nil, false},
		{"a registrant hands in", "/dengbei.node.v1.Submissions/Submit", []identity.Role{identity.Registrant}, true},
		{"an officer does not", "/dengbei.node.v1.Submissions/Submit", []identity.Role{identity.Registrar}, false},
		{"a registrant does not decide", "/dengbei.node.v1.Submissions/Decide", []identity.Role{identity.Registrant}, false},
		{"a custodian asks", "/dengbei.node.v1.Verifications/Ask", []identity.Role{identity.Custodian}, true},
		{"and does not answer for the authority", "/dengbei.node.v1.Verifications/Decide", []identity.Role{identity.Custodian, identity.Operator}, false},
		{"who runs the node does not see who asked", "/dengbei.node.v1.Verifications/List", []identity.Role{identity.Operator, identity.Centre}, false},
		{"a registrant asks for its records", "/dengbei.node.v1.Uses/Request", []identity.Role{identity.Registrant}, true},
		{"and does not approve that", "/dengbei.node.v1.Uses/Decide", []identity.Role{identity.Registrant}, false},
		{"a registrar does, for a custodian's request", "/dengbei.node.v1.Uses/Decide", []identity.Role{identity.Registrar}, true},
		{"a supervisor serves no reader", "/dengbei.node.v1.Readers/Serve", []identity.Role{identity.Supervisor, identity.Registrant}, false},
		{"who runs the node approves none", "/dengbei.node.v1.Uses/Decide", []identity.Role{identity.Operator}, false},
		{"the authority does not take records out", "/dengbei.node.v1.Uses/Restore", []identity.Role{identity.Registrar}, false},
		{"nor does another centre", "/dengbei.node.v1.Uses/Restore", []identity.Role{identity.Centre, identity.Voter}, false},
		{"who runs the node does not see who asked for records", "/dengbei.node.v1.Uses/List", []identity.Role{identity.Operator}, false},
		{"an operator does not decide", "/dengbei.node.v1.Submissions/Decide", []identity.Role{identity.Operator}, false},
		{"a registrant does not approve its own application", "/dengbei.node.v1.Registrants/Decide", []identity.Role{identity.Registrant}, false},
		{"a registrant does not rename itself", "/dengbei.node.v1.Registrants/Change", []identity.Role{identity.Registrant}, false},
		{"a registrant forwards nothing", "/dengbei.node.v1.Peering/Propose", []identity.Role{identity.Registrant}, false},
		{"a centre invites nobody", "/dengbei.node.v1.Network/Invite", []identity.Role{identity.Centre, identity.Voter}, false},
		{"an auditor reads the logbook", "/dengbei.node.v1.Logbooks/List", []identity.Role{identity.Auditor}, true},
		{"who runs the node does not", "/dengbei.node.v1.Logbooks/List", []identity.Role{identity.Operator, identity.Centre}, false},
		{"nor do officers", "/dengbei.node.v1.Logbooks/Read", []identity.Role{identity.Registrar, identity.Custodian}, false},
		{"an unknown method is nobody's", "/dengbei.node.v1.Network/Nonsense", []identity.Role{identity.Operator}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := Allowed(tt.method, tt.roles); got != tt.want {
				t.Errorf("Allowed(%s, %v) = %v; want %v", tt.method, tt.roles, got, tt.want)
			}
		})
	}
}

func TestReviewed(t *testing.T) {
	for _, tt := range []struct {
		method  string
		request proto.Message
		want    bool
	}{
		{"Accounts/Suspend", &nodepb.AccountRequest{}, false},
		{"Accounts/Close", &nodepb.AccountRequest{}, true},
		{"Network/AddRegistrant", &nodepb.AddRegistrantRequest{Id: "a"}, false},
		{"Network/AddRegistrant", &nodepb.AddRegistrantRequest{Replace: true}, true},
		{"Network/AddRegistrant", &nodepb.AddRegistrantRequest{Succeeds: []string{""}}, true},
		{"Uses/Restore", &nodepb.RestoreRequest{}, true},
		{"Uses/Restore", &nodepb.RestoreRequest{Use: "a"}, false},
		{"Uses/Restore", &nodepb.RestoreRequest{Restore: "a"}, false},
		{"Uses/Restore", &nodepb.GetItemsRequest{Use: "a"}, true},
		{"Network/AddRegistrant", nil, true},
		{"Volumes/Add", &nodepb.AddVolumeRequest{Name: "s3"}, false},
		{"Volumes/Add", &nodepb.AddVolumeRequest{Name: "s3", ObjectLockDays: 30}, true},
	} {
		if got := Of(Full(tt.method)).Reviewed(tt.request); got != tt.want {
			t.Errorf("%s: Reviewed(%T %[2]v) = %t; want %t", tt.method, tt.request, got, tt.want)
		}
	}
}

func TestPageIsTheTable(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/rights.md")
	if err != nil || !strings.Contains(string(page), Markdown()+"\n## Items\n") {
		t.Errorf("docs/reference/rights.md lacks what `dengbei account rights` prints, before its rule for items (%v)", err)
	}
}
