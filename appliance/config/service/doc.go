// Package service finds out whether the registry can use a path of its settings, and what an administrator must change
// if it cannot. Two things can be in the way: the permissions of its user, and the sandbox of its systemd unit.
//
// Permissions are always those of this process. Inside the service, the kernel also enforces the sandbox. Outside, as
// in skerry config validate, a [Unit] predicts it.
package service
