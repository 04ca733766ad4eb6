// Package casefile stores the directory of one case: what was observed, what was decided, every step
// that ran, and the result. The directory is all that is needed to review the case, hand it over, or
// resume it on another host.
//
//	format.json     the directory's format version
//	facts.json      the cluster.Facts that the plan is based on
//	diagnosis.json  diagnose.Diagnosis
//	plan.json       plan.Plan
//	journal.jsonl   one Entry per line, fsynced before and after every step
//	verdict.json    Verdict of the verification
//	report.{md,html,json}
//	evidence/       other preserved files
//	evidence-initial.tar  the evidence from before the repair, until evidence.tgz is written
package casefile
