package routine

import "dengbei/node/nodepb"

func certifyAloneJobs() []Job {
	return []Job{form("members/certify-alone", "Corroboration/Waive", "network certify-alone", certifyAlone)}
}

func certifyAlone(r *Request) error {
	if !r.form().Accepted() {
		return nil
	}
	return r.done(failure(r.Corroboration.Waive(r.Ctx, &nodepb.WaiveCorroborationRequest{})))
}
