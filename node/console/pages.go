package console

// Page is one address of the console.
type Page struct {
	Pattern string // as [http.ServeMux] takes it, below the prefix
	Method  string // of the node's services, as "Records/List": the page is for whoever may call that
	Form    bool   // it leads up to that call, and may end without it

	show func(*console, *visit) error
}

// Pages returns every page for which somebody has to be known.
func Pages() []Page {
	type c = console
	page := func(pattern, method string, show func(*c, *visit) error) Page {
		return Page{pattern, method, false, show}
	}
	form := func(pattern, method string, show func(*c, *visit) error) Page {
		return Page{pattern, method, true, show}
	}
	return append([]Page{
		page("GET /{$}", "Accounts/Me", (*c).overview),
		form("GET /find", "Accounts/Me", (*c).search),
		page("GET /due", "Accounts/Me", (*c).due),
		page("GET /calendar", "Network/Due", (*c).calendar),
		page("GET /alarms", "Operation/Alarms", (*c).alarms),
		page("POST /alarms", "Operation/Acknowledge", (*c).acknowledge),
		page("POST /alarms/test", "Operation/Notify", (*c).testNotifications),
		page("GET /reviews", "Reviews/List", (*c).reviews),
		page("POST /reviews/{id}", "Reviews/Decide", (*c).decideReview),
		page("POST /reviews/lower", "Duties/Decide", (*c).decideReferred),
		page("POST /reviews/{id}/collect", "Reviews/List", (*c).collectReview),

		form("GET /hand-in", "Submissions/Submit", (*c).handIn),
		form("POST /hand-in", "Submissions/Submit", (*c).describe),
		page("GET /browsers", "Browsers/List", (*c).browsers),
		page("POST /browsers", "Browsers/Invite", (*c).inviteBrowser),
		page("POST /browsers/{id}/revoke", "Browsers/Revoke", (*c).revokeBrowser),
		form("GET /inspection", "Submissions/Confirm", (*c).waitingSubmissions),
		form("GET /decision", "Submissions/Decide", (*c).waitingSubmissions),
		page("GET /submissions", "Submissions/List", (*c).submissions),
		page("GET /submissions/{id}", "Submissions/Show", (*c).submission),
		page("GET /submissions/{id}/report", "Submissions/Report", (*c).report),
		page("GET /submissions/{id}/comparison", "Amendments/Compare", (*c).compareAmendment),
		page("GET /submissions/{id}/view", "Viewer/SubmissionPage", (*c).viewSubmission),
		page("GET /submissions/{id}/forms", "Submissions/Show", (*c).forms),
		form("GET /submissions/{id}/questions", "Submissions/Confirm", (*c).questions),
		form("POST /submissions/{id}/questions", "Submissions/Confirm", (*c).answer),
		page("POST /submissions/{id}/confirm", "Submissions/Confirm", (*c).confirm),
		page("POST /submissions/{id}/decide", "Submissions/Decide", (*c).decide),
		page("GET /records", "Records/List", (*c).records),
		page("GET /records/{number}", "Records/Show", (*c).record),
		page("GET /records/{number}/view", "Viewer/RecordPage", (*c).viewRecord),
		page("GET /records/{number}/certificate", "Records/Certificate", (*c).certificate),
		page("GET /records/{number}/certificate.pdf", "Records/Certificate", (*c).certificatePDF),
		page("GET /records/{number}/certificate.txt", "Records/Certificate", (*c).certificateFile),
		page("GET /records/{number}/policy.txt", "Network/Policy", (*c).policyFile),

		page("GET /series", "Series/List", (*c).series),

		page("GET /items", "ItemSearch/List", (*c).holdings),
		form("POST /items", "ItemSearch/List", (*c).actOnTicked),
		form("GET /items/browse", "ItemSearch/Browse", (*c).browseItems),
		page("GET /items/{id}", "Items/Show", (*c).item),
		page("GET /records/{number}/order.txt", "ItemOrders/Order", (*c).itemOrderFile),
		form("GET /items/{id}/view", "Viewer/RecordPage", (*c).viewItem),
		form("GET /items/{id}/print", "Viewer/RecordPage", (*c).printItem),
		page("GET /items/{id}/proof", "Items/Proof", (*c).itemProof),
		page("GET /items/{id}/proof.txt", "Items/Proof", (*c).itemProofFile),
		page("GET /items/{id}/policy.txt", "Items/Proof", (*c).itemPolicyFile),
		page("POST /items/download", "Items/Get", (*c).getItems),

		page("GET /uses", "Uses/List", (*c).uses),
		form("POST /uses", "Uses/Request", (*c).requestUse),
		form("GET /reader", "Readers/Serve", (*c).reader),
		form("POST /reader", "Readers/Serve", (*c).serveReader),
		page("GET /uses/{id}", "Uses/Show", (*c).use),
		page("POST /uses/{id}", "Uses/Decide", (*c).decideUse),
		form("GET /restore", "Uses/Plan", (*c).chooseRestore),
		page("GET /restore/plan", "Uses/Plan", (*c).planRestore),
		page("POST /restore", "Uses/Restore", (*c).restore),
		page("GET /verifications", "Verifications/List", (*c).verifications),
		page("POST /verifications", "Verifications/Ask", (*c).ask),
		page("GET /verifications/{id}", "Verifications/Show", (*c).verification),
		page("POST /verifications/{id}", "Verifications/Decide", (*c).decideVerification),

		page("GET /copies", "Operation/Safety", (*c).copies),
		page("GET /network", "Network/Status", (*c).network),
		form("GET /members", "Network/Members", (*c).network),
		page("GET /drills", "Drills/List", (*c).drills),
		page("POST /drills", "Drills/Run", (*c).runDrill),
		page("GET /drills/{id}", "Drills/Show", (*c).drill),
		page("GET /recovery", "Operation/Safety", (*c).recovery),

		page("GET /units", "Registrants/List", (*c).units),
		form("POST /units", "Registrants/Change", (*c).importUnits),
		page("GET /supervision", "Supervision/List", (*c).checks),
		page("GET /assessments", "Supervision/List", (*c).assessments),
		page("GET /matters/{id}", "Supervision/Show", (*c).matter),
		page("POST /matters", "Supervision/Add", (*c).addStep),
		form("GET /dossier", "Dossiers/Write", (*c).dossier),
		page("GET /statistics", "Records/Statistics", (*c).statistics),

		page("GET /share", "Setup/Checklist", (*c).myShare),
		page("GET /share/collect", "ShareFiles/Collect", (*c).collectShareFile),
		page("GET /share/file", "Setup/CollectShare", (*c).collectShare),
		form("POST /share", "Backups/Present", (*c).presentMyShare),

		page("GET /audit", "Logbooks/List", (*c).audit),
		page("POST /audit/alarms", "Duties/Acknowledge", (*c).acknowledgeLower),
		page("GET /people", "Accounts/Sessions", (*c).people),
		page("POST /people/{account}/suspend", "Accounts/Suspend", (*c).suspend),
		page("POST /people/{account}/unlock", "Accounts/Unlock", (*c).unlock),
		page("POST /sessions/{id}/revoke", "Accounts/Revoke", (*c).revoke),
		page("GET /settings", "Operation/Settings", (*c).settings),
	}, append(importPages(), jobPages()...)...)
}
