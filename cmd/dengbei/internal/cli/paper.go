package cli

import "dengbei/node/config"

// WarnOfLocalAddress says so if the QR code of a paper leads to an address that the public cannot reach.
func (a *App) WarnOfLocalAddress(url string) {
	if config.LocalURL(url) {
		a.Note("注意：二维码指向内部地址 %s，公众打不开，印出后不能更改。请先在发证中心的“设置”里填写“公众查验地址”。\n"+
			"warning: the QR code leads to the local address %[1]s, and cannot be changed on paper; set public_url at the issuing centre first", url)
	}
}
