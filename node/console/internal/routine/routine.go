// Package routine has the console's pages for the routine jobs of a centre: members, agreements, units, accounts, keys, disposal and so on.
//
// A job is one function that calls the node through gRPC and describes a [Page]. It declares its form once, with a [Form], and serves both
// the empty form and the submitted one. The package writes no HTML and decides no rights: the console does the one, the node the other.
package routine

import (
	"embed"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/text/locale"
)

//go:embed locale/*.json
var localeFiles embed.FS

// Texts returns the texts of these pages by language and key. The console adds them to its own, as it does the form texts
// in the catalogue entries of two-officer methods (node/internal/host/declaration).
var Texts = locale.Embedded(localeFiles)

// Job is one page. Its title has the key "job." and its path, its introduction "lead." and its path.
type Job struct {
	Path    string // below the console; its first part is the entry of the menu
	Method  string // of the node, such as "Network/Invite": the page is for whoever may call it
	Command string // that does the same
	Form    bool   // it takes a POST

	UploadBytes int64 // that its form may have, if that is more than usual

	run     func(*Request) error
	collect func(r *Request, call []byte) error // nil unless the result is a secret, which its preparer collects after the approval
}

// collected marks a job whose result is a secret. show makes the approved call, and shows what it returns.
func collected[T any, M interface {
	*T
	proto.Message
}](j Job, show func(*Request, M) error) Job {
	j.collect = func(r *Request, call []byte) error {
		request := M(new(T))
		if err := proto.Unmarshal(call, request); err != nil {
			return err
		}
		return show(r, request)
	}
	return j
}

// Collector returns the job that collects the result of an approved call, if this one's is collected.
func (j Job) Collector(call []byte) (Job, bool) {
	j.run = func(r *Request) error { return j.collect(r, call) }
	return j, j.collect != nil
}

func view(path, method, command string, run func(*Request) error) Job {
	return Job{Path: path, Method: method, Command: command, run: run}
}

func form(path, method, command string, run func(*Request) error) Job {
	return Job{Path: path, Method: method, Command: command, Form: true, run: run}
}

// Jobs returns all pages.
func Jobs() []Job {
	return slices.Concat(memberJobs(), regionJobs(), addressJobs(), divisionJobs(), agreementJobs(), unitJobs(), accountJobs(), policyJobs(), escrowJobs(), keyJobs(), settingsJobs(), reinstateJobs(),
		reportJobs(), recordJobs(), conversionJobs(), purgeJobs(), disposalJobs(), transferJobs(), mediaJobs(), batchJobs(), administrationJobs(), volumeJobs(),
		offlineJobs(), openingJobs(), guardJobs(), chainJobs(), superiorJobs(), lowerShareJobs(), lostCentreJobs(),
		correctionJobs(), leftOutJobs(), fullTextJobs(), scanJobs(), shortfallJobs(), certifyAloneJobs())
}
