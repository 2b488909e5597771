package console

import (
	"testing"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

func TestAGuardianIsToldThatADeletionWasCarriedOutBefore(t *testing.T) {
	const page, told = "copies/countersign?id=a1", "此前已经执行过"
	n := newFakeNode(identity.Registrar)
	request := &nodepb.DeletionRequest{Id: "a1", Centre: "330100", Purge: true, Repository: "330100-standard-1", Files: 2, SizeBytes: 16e6}
	n.replies["Guards/Show"] = &nodepb.GuardsReply{Requests: []*nodepb.DeletionRequest{request}}
	n.wantPage(t, page, nil, []string{told})

	request.Again = true
	n.wantPage(t, page, []string{told}, nil)
}
