package declaration

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"dengbei/node/nodepb"
)

// validate finds the mistakes in a rule that the proto compiler cannot see.
func validate(m protoreflect.MethodDescriptor, r *nodepb.MethodRule) error {
	review := r.GetReview()
	conditions := slices.Concat(review.GetIfSet(), review.GetUnlessSet())
	for _, path := range append(conditions, r.GetObject(), review.GetSubject()) {
		if fields := resolve(m.Input(), path); path != "" && fields == nil || slices.ContainsFunc(fields, secret) {
			return fmt.Errorf("the field %q of %s does not exist, or is a secret", path, m.Input().Name())
		}
	}
	switch {
	case len(r.GetRoles()) == 0 || r.GetAudit() == nodepb.MethodRule_AUDIT_UNSPECIFIED:
		return errors.New("it needs the option (rule) with roles and audit")
	case r.GetCompare() != nodepb.MethodRule_KIND_UNSPECIFIED && (r.GetObject() == "" || r.GetAudit() != nodepb.MethodRule_WRITE):
		return errors.New("compare needs an object and audit: WRITE")
	case review == nil:
		return nil
	case len(review.GetBy()) == 0 || r.GetAudit() != nodepb.MethodRule_WRITE:
		return errors.New("a review needs by and audit: WRITE")
	case (len(conditions) == 0) != (review.GetWhen() == "") || slices.Contains(conditions, ""):
		return errors.New("a condition needs both fields and when")
	case holdsSecret(m.Input(), nil):
		return errors.New("a review would store a secret field of the request")
	case m.IsStreamingServer():
		return nil
	case review.SecretReply == nil:
		return errors.New("a review has to state secret_reply")
	case !review.GetSecretReply() && holdsSecret(m.Output(), nil):
		return errors.New("the reply has a secret field, but secret_reply is false")
	}
	return nil
}

func secret(f protoreflect.FieldDescriptor) bool {
	return f.Options().(*descriptorpb.FieldOptions).GetDebugRedact()
}

// holdsSecret reports whether m has a secret field at any depth. outer are the messages that contain it.
func holdsSecret(m protoreflect.MessageDescriptor, outer []protoreflect.FullName) bool {
	if m == nil || slices.Contains(outer, m.FullName()) {
		return false
	}
	for i := range m.Fields().Len() {
		if f := m.Fields().Get(i); secret(f) || holdsSecret(f.Message(), append(outer, m.FullName())) {
			return true
		}
	}
	return false
}
