package main

import (
	"errors"

	"dengbei/registry/certificate"
)

// errOrderOfItem is the error of an order that is given with the proof of an item.
var errOrderOfItem = errors.New("--order goes with the certificate of a record and its restored bag, not with the proof of an item")

// verifyOrder verifies the order for a record under the first policy that it satisfies.
func (o *options) verifyOrder(v *certificate.Verified, policies []policy) (order *certificate.VerifiedOrder, err error) {
	raw, err := readVersioned(o.order, certificate.MaxOrderSize)
	if err != nil {
		return nil, err
	}
	for i, p := range policies {
		if i+1 < len(policies) && policies[i+1].links > 0 { // the history has a newer one, which may have retired the key
			continue
		}
		if order, err = certificate.VerifyOrder(raw, p.Policy, v); err == nil {
			break
		}
	}
	return order, err
}
