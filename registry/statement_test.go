package registry

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dengbei/registry/registrypb"
)

// Whatever a new member says of itself is the CA's word too, or it is Apply's to say: a leader has nothing to add.
func TestEnrolmentStatementHoldsWhatAMemberSays(t *testing.T) {
	assigned := map[protoreflect.Name]bool{ // by addMember; voter by the invitation
		"serial": true, "voter": true, "enrolled_at_millis": true, "revoked_at_millis": true, "revoked_reason": true, "vote_changed_at_millis": true,
		"draining_since_millis": true, "removal": true, "removed_by": true, "log_vkey": true, "former_receipt_keys": true,
		"credential_generation": true, "next_credential_sha256": true, "address_generation": true, "retired_recipients": true, "keys_retired_at_millis": true,
	}
	enrolment := testEnrolment(wenzhou, 1)
	enrolment.Member.Domain = &registrypb.FailureDomain{}
	before := EnrolmentStatement(testOrigin, enrolment)
	check := func(in func(*registrypb.EnrolMember) protoreflect.Message) {
		fields := in(enrolment).Descriptor().Fields()
		for i := range fields.Len() {
			f := fields.Get(i)
			if assigned[f.Name()] || f.Message() != nil {
				continue
			}
			changed := proto.CloneOf(enrolment)
			m := in(changed)
			switch f.Kind() {
			case protoreflect.StringKind:
				m.Set(f, protoreflect.ValueOfString(m.Get(f).String()+"x"))
			case protoreflect.BytesKind:
				m.Set(f, protoreflect.ValueOfBytes([]byte("x")))
			case protoreflect.BoolKind:
				m.Set(f, protoreflect.ValueOfBool(true))
			case protoreflect.Sint32Kind:
				m.Set(f, protoreflect.ValueOfInt32(7))
			case protoreflect.Uint32Kind:
				m.Set(f, protoreflect.ValueOfUint32(uint32(m.Get(f).Uint())+1))
			default:
				t.Fatalf("%s is of kind %s, which this test does not know", f.Name(), f.Kind())
			}
			if bytes.Equal(before, EnrolmentStatement(testOrigin, changed)) {
				t.Errorf("%s can be changed without the CA", f.FullName())
			}
		}
	}
	check(func(c *registrypb.EnrolMember) protoreflect.Message { return c.GetMember().ProtoReflect() })
	check(func(c *registrypb.EnrolMember) protoreflect.Message { return c.GetMember().GetDomain().ProtoReflect() })
}
