package decisions

import (
	"slices"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
)

// Until the confirmation officers see descriptions, since they have to find the records to block. Units and programs do not. The lists
// here name what goes on, so that a new method waits.

// RestrictProgram refuses the bearer of an API token all that may describe a record.
func (s *Server) RestrictProgram(method string) error {
	administrators := []identity.Role{identity.Operator, identity.Security, identity.Auditor} // who are shown no record
	if access.Allowed(method, administrators) || declaration.Has(method, nodepb.MethodRule_RESTRICTS) {
		return nil
	}
	return s.Ledger.CheckDecisions(s.Member.GetCode())
}

// RestrictUnit is [Server.RestrictProgram] for a unit, which goes on submitting.
func (s *Server) RestrictUnit(method string) error {
	aboutNoRecord := []string{"Browsers", "Registrants", "Supervision"}
	goOn := []string{
		nodepb.Series_Latest_FullMethodName, nodepb.Series_Submit_FullMethodName, nodepb.SuspectVersions_FailReload_FullMethodName,
		nodepb.Submissions_Submit_FullMethodName, nodepb.Submissions_Supply_FullMethodName, nodepb.Uses_Confirm_FullMethodName,

		// These look at each record, and so serve those that were registered since.
		nodepb.Submissions_List_FullMethodName, nodepb.Submissions_Show_FullMethodName, nodepb.Submissions_Watch_FullMethodName,
		nodepb.Submissions_Report_FullMethodName, nodepb.Viewer_SubmissionFiles_FullMethodName,
		nodepb.Records_Show_FullMethodName, nodepb.Records_Certificate_FullMethodName, nodepb.Records_Status_FullMethodName,
	}

	service, _, _ := strings.Cut(access.Short(method), "/")
	if slices.Contains(aboutNoRecord, service) || slices.Contains(goOn, method) {
		return nil
	}
	return s.RestrictProgram(method)
}
