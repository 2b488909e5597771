package certificate

import (
	"cmp"
	"crypto/rand"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"math/big"
	"slices"
	"testing"

	"github.com/emmansun/gmsm/smx509"

	"dengbei/registry/tlog"
)

func encoded(class, tag int, compound bool, content ...[]byte) []byte {
	der, _ := asn1.Marshal(asn1.RawValue{Class: class, Tag: tag, IsCompound: compound, Bytes: slices.Concat(content...)})
	return der
}

func sequenceOf(content ...[]byte) []byte { return encoded(0, asn1.TagSequence, true, content...) }
func tagged(tag int, content ...[]byte) []byte {
	return encoded(asn1.ClassContextSpecific, tag, true, content...)
}
func primitive(tag int, content ...byte) []byte {
	return encoded(asn1.ClassContextSpecific, tag, false, content)
}

func commonName(stringTag int, name string) []byte {
	oid, _ := asn1.Marshal(asn1.ObjectIdentifier{2, 5, 4, 3})
	return sequenceOf(oid, encoded(0, stringTag, false, []byte(name)))
}

// directory returns a GeneralName with a common name at each level.
func directory(stringTag int, names ...string) []byte {
	var parts [][]byte
	for _, name := range names {
		parts = append(parts, encoded(0, asn1.TagSet, true, commonName(stringTag, name)))
	}
	return tagged(4, sequenceOf(parts...))
}

func ext(id int, critical bool, value []byte) pkix.Extension {
	return pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, id}, Critical: critical, Value: value}
}

// numbered issues a list whose number is its year.
func (ca issued) numbered(year int, entries []smx509.RevocationListEntry, more ...pkix.Extension) *smx509.RevocationList {
	signer := *ca.cert
	signer.SubjectKeyId, signer.KeyUsage = []byte{1}, smx509.KeyUsageCRLSign
	der, errCreate := smx509.CreateRevocationList(rand.Reader, &smx509.RevocationList{Number: big.NewInt(int64(year)), ThisUpdate: inYear(year),
		NextUpdate: inYear(year + 1), RevokedCertificateEntries: entries, ExtraExtensions: more}, &signer, ca.key)
	lists, err := ParseCRLs(der)
	if err := errors.Join(errCreate, err); err != nil {
		ca.t.Fatal(err)
	}
	return lists[0]
}

// TestRevocationLists follows RFC 5280, 6.3.3. The registration is time-stamped in 2035.
func TestRevocationLists(t *testing.T) {
	const ofCA, utf8, printable, compromised = smx509.KeyUsageCertSign | smx509.KeyUsageCRLSign, asn1.TagUTF8String, asn1.TagPrintableString, 1
	root := issued{t: t}.issue("root", ofCA)
	ca, agent, unfit := root.issue("ca", ofCA), root.issue("agent", smx509.KeyUsageCRLSign), root.issue("agent", smx509.KeyUsageDigitalSignature)
	secondKey, stranger := root.issue("ca", smx509.KeyUsageCRLSign), issued{t: t}.issue("agent", ofCA)
	plain := ca.issue("档案局", smx509.KeyUsageDigitalSignature)

	type lists = []*smx509.RevocationList
	named := func(names ...[]byte) []byte { return tagged(0, tagged(0, names...)) }
	uri := func(text string) []byte { return primitive(6, []byte(text)...) }
	seven, eight := named(uri("http://crl.example/7.crl")), named(uri("http://crl.example/8.crl"))
	inDirectory, relative := named(directory(utf8, "ca", "crl7")), tagged(0, tagged(1, commonName(utf8, "crl7")))
	onlyUser, onlyCA, indirect, onlyAttribute := primitive(1, 0xFF), primitive(2, 0xFF), primitive(4, 0xFF), primitive(5, 0xFF)
	compromises, otherReasons := primitive(3, 5, 0x60), primitive(3, 7, 0x1F, 0x80)
	byAgent := tagged(2, directory(printable, "agent"))
	scope := func(fields ...[]byte) pkix.Extension { return ext(28, true, sequenceOf(fields...)) }
	scoped := func(fields ...[]byte) lists { return lists{ca.numbered(2037, nil, scope(fields...))} }
	since := func(base int) pkix.Extension { der, _ := asn1.Marshal(base); return ext(27, true, der) }
	entry := func(c issued, reason int, more ...pkix.Extension) []smx509.RevocationListEntry {
		e := c.revoked(2034, more...)
		e.ReasonCode = reason
		return []smx509.RevocationListEntry{e}
	}
	ofIssuer := func(name string) pkix.Extension { return ext(29, true, sequenceOf(directory(printable, name))) }
	clean, held, released := ca.numbered(2036, nil), ca.numbered(2036, entry(plain, certificateHold)), entry(plain, removeFromCRL)
	ofAgent := func(by issued, entries ...smx509.RevocationListEntry) *smx509.RevocationList {
		return by.numbered(2037, entries, scope(seven, indirect))
	}
	delegated := slices.Concat(seven, byAgent)

	for name, tt := range map[string]struct {
		point []byte // the fields of the certificate's distribution point
		lists lists
		want  error
	}{
		"its partition":                    {seven, scoped(seven, onlyUser), nil},
		"its partition, in capitals":       {seven, scoped(named(uri("ldap://x"), uri("HTTP://CRL.example/7.crl"))), nil},
		"another path":                     {seven, scoped(named(uri("http://crl.example/7.CRL"))), ErrCRL},
		"another partition":                {seven, scoped(eight), ErrCRL},
		"another one, not critical":        {seven, lists{ca.numbered(2037, nil, ext(28, false, sequenceOf(eight)))}, ErrCRL},
		"both partitions":                  {seven, append(scoped(eight), scoped(seven)...), nil},
		"revoked in its partition":         {seven, lists{clean, ca.numbered(2037, entry(plain, compromised), scope(seven))}, ErrRevoked},
		"a partition, and no point":        {nil, scoped(seven), ErrCRL},
		"a whole list, and a point":        {seven, lists{clean}, nil},
		"the issuer's name as the point":   {seven, scoped(named(directory(utf8, "CA"))), nil},
		"a directory name":                 {inDirectory, scoped(named(directory(printable, "CA", " crl7"))), nil},
		"another directory name":           {inDirectory, scoped(named(directory(utf8, "ca", "crl8"))), ErrCRL},
		"a relative name in the list":      {inDirectory, scoped(relative), nil},
		"one in the certificate":           {relative, scoped(inDirectory), nil},
		"another relative name":            {relative, scoped(tagged(0, tagged(1, commonName(utf8, "crl8")))), ErrCRL},
		"only users":                       {nil, scoped(onlyUser), nil},
		"only CAs":                         {nil, scoped(onlyCA), ErrCRL},
		"only attribute certificates":      {nil, scoped(onlyAttribute), ErrCRL},
		"a scope with an unknown field":    {nil, scoped(primitive(9, 0xFF)), ErrCRL},
		"a malformed scope":                {nil, lists{ca.numbered(2037, nil, ext(28, false, []byte{5, 0}))}, ErrCRL},
		"some reasons":                     {nil, scoped(compromises), ErrCRL},
		"all reasons in two lists":         {nil, append(scoped(compromises), scoped(otherReasons)...), nil},
		"one of the two is outdated":       {nil, append(scoped(compromises), ca.numbered(2031, nil, scope(otherReasons))), ErrCRL},
		"a point for some reasons":         {slices.Concat(seven, primitive(1, 5, 0x60)), scoped(seven), ErrCRL},
		"an unknown critical extension":    {nil, lists{ca.numbered(2037, nil, ext(99, true, nil))}, ErrCRL},
		"one in another's entry":           {nil, lists{ca.numbered(2037, entry(agent, 0, ext(99, true, nil)))}, ErrCRL},
		"the CA's second key":              {nil, lists{secondKey.numbered(2037, nil)}, nil},
		"the root's list of CAs":           {nil, lists{clean, root.numbered(2037, nil, scope(onlyCA))}, nil},
		"the CA is in it":                  {nil, lists{clean, root.numbered(2037, entry(ca, 2), scope(onlyCA))}, ErrRevoked},
		"the root's list of users":         {nil, lists{clean, root.numbered(2037, nil, scope(onlyUser))}, ErrCRL},
		"indirect":                         {delegated, lists{ofAgent(agent)}, nil},
		"indirect, named by its issuer":    {byAgent, lists{agent.numbered(2037, nil, scope(named(directory(utf8, "agent")), indirect))}, nil},
		"indirect, revoked":                {delegated, lists{ofAgent(agent, entry(agent, 0, ofIssuer("ca"))[0], plain.revoked(2034))}, ErrRevoked},
		"indirect, another CA's serial":    {delegated, lists{ofAgent(agent, plain.revoked(2034), entry(plain, 0, ofIssuer("other"))[0])}, nil},
		"indirect, not delegated":          {seven, lists{ofAgent(agent)}, ErrCRL},
		"delegated, not indirect":          {delegated, lists{agent.numbered(2037, nil, scope(seven))}, ErrCRL},
		"its signer may not sign lists":    {delegated, lists{ofAgent(unfit)}, ErrCRL},
		"its signer has another root":      {delegated, lists{ofAgent(stranger)}, ErrCRL},
		"its signer is revoked":            {delegated, lists{ofAgent(agent), root.numbered(2037, entry(agent, compromised))}, ErrCRL},
		"a delta alone":                    {nil, lists{ca.numbered(2037, nil, since(2036))}, ErrCRL},
		"a delta renews an outdated list":  {nil, lists{ca.numbered(2031, nil), ca.numbered(2037, nil, since(2031))}, nil},
		"a delta of a later list":          {nil, lists{ca.numbered(2031, nil), ca.numbered(2037, nil, since(2032))}, ErrCRL},
		"a delta of another scope":         {nil, lists{ca.numbered(2031, nil), ca.numbered(2037, nil, since(2031), scope(onlyUser))}, ErrCRL},
		"revoked in a delta":               {nil, lists{clean, ca.numbered(2037, entry(plain, compromised), since(2036))}, ErrRevoked},
		"on hold":                          {nil, lists{ca.numbered(2035, nil), held, ca.numbered(2037, nil, since(2036))}, ErrRevoked},
		"released by a delta":              {nil, lists{held, ca.numbered(2037, released, since(2036))}, nil},
		"released by a later list":         {nil, lists{held, ca.numbered(2037, nil)}, nil},
		"a later list without holds":       {nil, append(scoped(compromises), held), ErrRevoked},
		"released, and on hold again":      {nil, lists{held, ca.numbered(2037, released, since(2036)), ca.numbered(2038, entry(plain, 6))}, ErrRevoked},
		"released by a later list's delta": {nil, lists{held, ca.numbered(2038, released, since(2037))}, ErrCRL},
		"removed when it had ended":        {nil, lists{held, ca.numbered(2041, released, since(2036))}, ErrCRL},
		"a revocation is not taken back":   {nil, lists{ca.numbered(2036, entry(plain, compromised)), ca.numbered(2037, released, since(2036))}, ErrRevoked},
	} {
		leaf := plain
		if tt.point != nil {
			leaf = ca.issue("档案局", smx509.KeyUsageDigitalSignature, ext(31, false, sequenceOf(sequenceOf(tt.point))))
		}
		pair, _ := leaf.key.ECDH()
		vkey, _ := tlog.VerifierKeyOf("authority", pair.PublicKey().Bytes())
		v := Verified{SM2Key: vkey, Times: []Time{{Before: inYear(2035), Checked: true}}}
		chain := X509{leaf.cert, ca.cert, agent.cert, unfit.cert, secondKey.cert, stranger.cert}
		for range 2 {
			got, err := v.CheckChain(chain, Trust{X509{root.cert, stranger.cert}, tt.lists})
			if !errors.Is(err, tt.want) || err == nil && (got.CRLAt.IsZero() || !got.RevokedAt.IsZero()) {
				t.Errorf("%s: %+v, %v; want %v", name, got, err, cmp.Or(tt.want, errors.New("not revoked")))
			}
			slices.Reverse(tt.lists)
		}
	}
}
