package cli

// WarnIfOnlyHere says so if the reply to a restriction shows that no other centre knows of it yet.
func (a *App) WarnIfOnlyHere(reply interface{ GetOnlyHere() bool }) {
	if reply.GetOnlyHere() {
		a.Note("注意：其他中心还不知道这项限制。待办里的提示消失之前，请保留纸质材料，不要恢复快照或整机备份。\n" +
			"warning: no other centre knows of this restriction yet; keep the papers, and restore no snapshot while `dengbei due` says so")
	}
}
