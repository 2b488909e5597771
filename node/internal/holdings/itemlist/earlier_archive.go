package itemlist

// These elements carry an archive's decisions on an item to the archive that imports its holdings. See docs/formats/restored.md.
const (
	AppraisedElement = "鉴定后保管至"
	HeldElement      = "原馆暂缓销毁"
	ReviewElement    = "原馆开放审核"
)

// Values of [ReviewElement].
const (
	ReviewOpened = "开放"
	ReviewClosed = "不开放"
)
