package metrics

// lowerCentres leaves out what a centre has never reported: a zero would say that it has no alarms.
func (f Facts) lowerCentres(gauge newGauge) {
	condition := gauge("lower_centre_condition", "1 for the condition that a lower centre is in.", "centre", "condition")
	contact := gauge("lower_centre_last_contact_timestamp_seconds", "When a lower centre last answered; 0 for never.", "centre")
	drill := gauge("lower_centre_last_drill_timestamp_seconds", "When its last drill of copies was registered; 0 for never.", "centre")
	copies := gauge("lower_centre_copies", "Copies of its repository that lacks the most, with its own.", "centre")
	wanted := gauge("lower_centre_copies_wanted", "Copies that the class of that repository asks for.", "centre")
	cutOff := gauge("lower_centre_units_cut_off", "Its units, while it does not answer; else 0.", "centre")
	info := gauge("lower_centre_info", "Always 1. The labels are from its last answer.", "centre", "version", "recoverable")
	alarms := gauge("lower_centre_alarms", "Its open alarms, by its last answer.", "centre")
	critical := gauge("lower_centre_critical_alarms", "Those of them that are critical.", "centre")

	for _, row := range f.LowerCentres {
		code := row.GetCode()
		condition(code, row.GetCondition()).Set(1)
		contact(code).Set(float64(row.GetLastContactMillis() / 1000))
		drill(code).Set(float64(row.GetDrillAtMillis() / 1000))
		copies(code).Set(float64(row.GetCopies()))
		wanted(code).Set(float64(row.GetCopiesWanted()))
		cutOff(code).Set(float64(row.GetUnitsCutOff()))

		if answer := row.GetLastAnswer(); answer != nil {
			info(code, answer.GetRelease(), answer.GetRecoverability().GetState()).Set(1)
			alarms(code).Set(float64(answer.GetOpen()))
			critical(code).Set(float64(answer.GetCritical()))
		}
	}
}
