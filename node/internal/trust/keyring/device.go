package keyring

import (
	"context"
	"slices"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/signer"
	"dengbei/node/status/message"
)

// eachDeviceKey calls do for those of the keys that are in a device, until it fails.
func (s *SigningKeys) eachDeviceKey(do func(*signer.Key) error) (err error) {
	for _, a := range []*AuthorityKey{s.Authority, s.SM2} {
		if key, _ := a.device(); key != nil && err == nil {
			err = do(key)
		}
	}
	return err
}

// ProbeSigner returns why the device cannot sign now, if a present key is in one.
func (k *Keys) ProbeSigner() (err error) {
	if now, unusable := k.Signing(); unusable == nil { // which has an alarm of its own
		err = now.eachDeviceKey((*signer.Key).Probe)
	}
	k.signerFault.Store(&err)
	return err
}

// SignerJob notices a device that is away, or back, while nothing is to be signed.
func (k *Keys) SignerJob() job.Job {
	const every = 10 * time.Second
	return job.Job{
		Name: "signing-device", Every: every, Retry: job.Backoff{First: time.Second, Max: every}, Failure: job.Warn("signing waits"),
		Run: job.Plain(func(context.Context) error { return k.ProbeSigner() }),
	}
}

// SignerFaults returns what the last probe found.
func (k *Keys) SignerFaults() []error {
	if fault := k.signerFault.Load(); fault != nil && *fault != nil {
		return []error{*fault}
	}
	return nil
}

// NotInDevice names the keys that are still files although the configuration wants them in a device.
func (k *Keys) NotInDevice() (files []error) {
	now, err := k.Signing()
	if err != nil {
		return nil
	}
	for _, a := range []*AuthorityKey{now.Authority, now.SM2} {
		if a != nil && !a.InDevice() && slices.Contains(k.signer.Algorithms, string(a.algorithm)) {
			files = append(files, message.New("signer.still_file", "name", string(a.algorithm)))
		}
	}
	return files
}
