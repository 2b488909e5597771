package sso

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/cafile"
	"dengbei/node/internal/host/weburl"
	"dengbei/node/officer/account"
	"dengbei/registry/text/typed"
)

// provider is a client of the provider for one call. Nothing is cached: sign-ins are rare, and a new secret or key then needs no restart.
type provider struct {
	*oidc.Provider
	oauth  oauth2.Config
	client *http.Client
}

const providerTimeout = 8 * time.Second

func discover(ctx context.Context, cfg config.Config) (*provider, error) {
	o, conf := cfg.OIDC, &tls.Config{MinVersion: tls.VersionTLS12}
	secret, err := identity.ReadPrivate(o.SecretFile)
	if err != nil {
		return nil, fmt.Errorf("oidc.secret_file: %w", err)
	}
	secret, _ = typed.Decode(secret)
	if o.CAFile != "" {
		if conf.RootCAs, err = cafile.Read(o.CAFile); err != nil {
			return nil, fmt.Errorf("oidc.ca_file: %w", err)
		}
	}
	p := &provider{client: &http.Client{Timeout: providerTimeout, Transport: bounded{&http.Transport{TLSClientConfig: conf, DisableKeepAlives: true}}}}
	if p.Provider, err = oidc.NewProvider(oidc.ClientContext(ctx, p.client), o.Issuer); err != nil {
		return nil, err
	}
	// The provider compares the address as a string, so console_url is sent as it is written.
	console := cmp.Or(strings.TrimSuffix(o.ConsoleURL, "/"), weburl.Origin(cfg.Web.Advertise)+"/console")
	p.oauth = oauth2.Config{
		ClientID: o.ClientID, ClientSecret: strings.TrimSpace(string(secret)), Endpoint: p.Endpoint(), Scopes: []string{oidc.ScopeOpenID},
		RedirectURL: console + "/sign-in/return",
	}
	return p, nil
}

// bounded limits the size of answers, and refuses plain HTTP to another host, which a discovery document or redirect may ask for.
type bounded struct{ http.RoundTripper }

func (b bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme != "https" && !net.ParseIP(r.URL.Hostname()).IsLoopback() {
		return nil, errors.New("the provider names an address without TLS")
	}
	answer, err := b.RoundTripper.RoundTrip(r)
	if err == nil {
		answer.Body = http.MaxBytesReader(nil, answer.Body, 1<<20)
	}
	return answer, err
}

// redeem returns whom the provider names for a code. No other claim is read.
func (p *provider) redeem(ctx context.Context, code, verifier, nonce string) (who account.External, _ error) {
	ctx = oidc.ClientContext(ctx, p.client)
	tokens, err := p.oauth.Exchange(ctx, code, oauth2.VerifierOption(verifier))
	if err != nil {
		return who, err
	}
	raw, _ := tokens.Extra("id_token").(string)
	id, err := p.VerifierContext(ctx, &oidc.Config{ClientID: p.oauth.ClientID}).Verify(ctx, raw)
	if err != nil {
		return who, err
	}
	var party struct{ Azp string }
	if err := id.Claims(&party); err != nil || id.Nonce != nonce || id.Subject == "" || party.Azp != "" && party.Azp != p.oauth.ClientID {
		return who, errors.New("the token is for another sign-in or client, or has no subject")
	}
	return account.External{Issuer: id.Issuer, Subject: id.Subject}, nil
}
