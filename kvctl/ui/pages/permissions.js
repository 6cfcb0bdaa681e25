// Which buttons the user may press. A button stays hidden until kvctl has confirmed the permission.
import { use } from "./live.js";

// Returns the permitted `subjects` as a set. They are keys for the action "write", and applications
// for "deploy", "exec" and "undelete".
export function permitted(action, subjects) {
  const request = { action, subjects: [...new Set(subjects)].sort().map((subject) => btoa(subject)) };
  return new Set(subjects.length > 0 ? use("permitted", request, 5000).data?.subjects.map((subject) => atob(subject)) : []);
}

export const may = (action, subject) => permitted(action, [subject]).has(subject);
