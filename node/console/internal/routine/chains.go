package routine

import (
	"slices"

	"dengbei/node/nodepb"
	"dengbei/registry/certificate"
)

func chainJobs() []Job {
	return []Job{
		form("keys/request", "AuthorityChains/Request", "key chain request --name NAME -o FILE", requestCertification),
		form("keys/install", "AuthorityChains/Install", "key chain install FILE", installChain),
	}
}

// showAuthority says where the authority's keys are, and who has certified them.
func showAuthority(r *Request) error {
	v, err := r.AuthorityChains.Show(r.Ctx, &nodepb.ShowChainsRequest{})
	if err != nil {
		return err
	}
	place := map[bool]string{false: r.Text("chain.in_file"), true: r.Text("chain.in_device")}
	s := r.section("chain.keys")
	if r.fact(s, "chain.main_key", place[v.GetEd25519InDevice()]); v.GetSm2Vkey() == "" {
		r.fact(s, "chain.national_key", r.Text("chain.off"))
	} else {
		r.fact(s, "chain.national_key", place[v.GetSm2InDevice()])
	}
	s = r.table("chain.title", "chain.none", "field.institution", "chain.issuer", "chain.until", "chain.for_key")
	for _, c := range v.GetCertificates() {
		key := map[bool]string{false: "chain.former", true: "chain.present"}[c.GetPresent()]
		s.row(text(c.GetName()), text(c.GetIssuer()), text(day(c.GetUntilMillis())), text(r.Text(key)))
	}
	if len(v.GetChain()) > 0 {
		s.Files = []File{{Name: certificate.ChainFileName, Content: v.GetChain()}}
	}
	if v.GetSm2Vkey() != "" {
		s.Actions = r.links("", "keys/request", "keys/install")
	}
	return nil
}

func requestCertification(r *Request) error {
	f := r.form()
	req := &nodepb.CertificationRequest{Name: f.Text("institution", r.Me.GetAuthorityName(), required)}
	if !f.Accepted() {
		return nil
	}
	reply, err := r.AuthorityChains.Request(r.Ctx, req)
	if err == nil {
		r.result(good, r.Text("chain.requested")).Files = []File{{Name: r.Me.GetCode() + ".csr", Content: reply.GetRequest()}}
	}
	return err
}

func installChain(r *Request) error {
	f := r.form()
	files := [][]byte{f.File("issued", required).Content, f.File("issuers", optional).Content, f.File("issuers_root", optional).Content}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.InstallChain(r.Ctx, slices.DeleteFunc(files, func(b []byte) bool { return len(b) == 0 })...)))
}
