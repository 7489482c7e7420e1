package failpoint

// This file tells the scenarios for quord what the package keeps private.

// All has each fault that the suite can draw.
var All = allFailpoints

// Traits are what a scenario must know to let a fault happen.
type Traits struct {
	// Target is empty unless the fault acts inside the process of one member.
	Target        failpointTarget
	NeedsProxy    bool
	NeedsSnapshot bool
	Compacts      bool
}

func TraitsOf(fault Failpoint) Traits {
	switch f := fault.(type) {
	case goPanicFailpoint:
		_, cuts := f.trigger.(triggerBlackhole)
		_, compacts := f.trigger.(triggerCompact)
		return Traits{Target: f.target, NeedsProxy: cuts, NeedsSnapshot: cuts, Compacts: compacts}
	case killFailpoint, killAndGofailSleep, gofailSleepAndDeactivate:
		return Traits{Target: AnyMember}
	case blackholePeerNetworkFailpoint:
		return Traits{NeedsProxy: true, NeedsSnapshot: f.waitTillSnapshot}
	case delayPeerNetworkFailpoint, dropPeerNetworkFailpoint:
		return Traits{NeedsProxy: true}
	}
	return Traits{}
}
