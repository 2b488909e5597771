package setup

import (
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"strings"

	"filippo.io/age"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/officer/escrow"
)

// The form of a recovery has a row for each share file. Those after the usual ones are folded away.
const (
	usualShareRows = 3
	mostShareRows  = identity.MaxShares
)

// ShareRows returns the numbers of the usual rows, or of the others.
func (formPage) ShareRows(usual bool) (rows []int) {
	for i := range mostShareRows {
		if i < usualShareRows == usual {
			rows = append(rows, i)
		}
	}
	return rows
}

// readShares opens the share files of a parsed form, and the envelope if its slips are given.
func readShares(r *http.Request) (shares replacement.Shares, _ error) {
	if r.MultipartForm == nil {
		return nil, nil
	}
	for i := range mostShareRows {
		for _, upload := range r.MultipartForm.File[fmt.Sprint("share", i)] {
			f, err := openShareFile(upload, r.PostForm.Get(fmt.Sprint("passphrase", i)))
			if err != nil {
				return nil, err
			}
			shares = append(shares, f)
		}
	}

	first, second := textOf(r.PostForm, "slip1"), textOf(r.PostForm, "slip2")
	if first+second == "" {
		return shares, nil
	}
	for _, f := range shares {
		if envelope, err := f.OpenEnvelope(first, second); err == nil {
			return append(shares, envelope), nil
		}
	}
	return nil, &problem{Key: "problem.slips"}
}

func openShareFile(upload *multipart.FileHeader, passphrase string) (escrow.File, error) {
	file, err := upload.Open()
	if err != nil {
		return escrow.File{}, err
	}
	defer file.Close()
	data, err := io.ReadAll(file)
	if err != nil {
		return escrow.File{}, err
	}

	// A file of `dengbei escrow split` opens with its officer's age key, in the place of a passphrase.
	var keys []age.Identity
	if key, err := age.ParseX25519Identity(strings.TrimSpace(passphrase)); err == nil {
		keys = append(keys, key)
	}

	name := strings.ToValidUTF8(upload.Filename, "?")
	switch f, err := escrow.OpenFile(data, passphrase, keys...); {
	case errors.Is(err, escrow.ErrPassphrase):
		return f, &problem{Key: "problem.passphrase", Value: name}
	case err != nil:
		return f, &problem{Key: "problem.share_file", Value: name}
	default:
		return f, nil
	}
}
