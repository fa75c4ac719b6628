/* What a statement tells its user besides the result. Code reads the kind and the level of a note, never its text. */

type NoteKind =
  /** No code treats the note specially. */
  | "general"
  /** An exact path names no series. */
  | "missingSeries"
  /** A pattern, or a condition on tags, matches no series. */
  | "noMatch"
  /** Series were skipped, because an expression does not accept their type. */
  | "unsuitableType"
  /** Series were skipped, because most series of their column have another type. */
  | "outnumberedType"
  /** Integers were rounded, because they share a column with floating-point values. */
  | "roundedIntegers"
  /** The earlier readings of a meter may have expired. */
  | "missingConsumption"
  | "windowsEndEarly"
  /** The series of an expression have no points at the same times. */
  | "differentTimes"
  /** Whether and how the statement can be undone, and what it leaves in exported tables. */
  | "undo";

export interface Note {
  readonly kind: NoteKind;
  /** A hint may differ between two runs on the same data, so only callers that ask for hints get one. */
  readonly level: "note" | "warning" | "hint";
  readonly text: string;
  /** The path of a `missingSeries`, or of a `noMatch` that has no other cause than the path's last node. */
  readonly path?: string;
}

export function plainNote(text: string): Note {
  return { kind: "general", level: "note", text };
}

export function warningNote(text: string): Note {
  return { kind: "general", level: "warning", text };
}

export function hintNote(text: string): Note {
  return { kind: "general", level: "hint", text };
}

/** The form in which a note is sent or stored. Clients recognize hints by their prefix. */
export function noteText({ level, text }: Note): string {
  return level === "note" ? text : `${level}: ${text}`;
}

/** Removes repetitions, and keeps the order. */
export function distinctNotes(notes: readonly Note[]): Note[] {
  return [...new Map(notes.map((note) => [noteText(note), note])).values()];
}

export function isAboutMissingSeries({ kind }: Note): boolean {
  return kind === "missingSeries" || kind === "noMatch";
}

export function isAboutSkippedSeries({ kind }: Note): boolean {
  return kind === "unsuitableType" || kind === "outnumberedType";
}

export interface ResultNotes {
  /** The notes that are known before the first row, for example about paths that matched no series. */
  readonly notes?: readonly Note[];
  /** Further notes, about the points that the query has read. Call it after the last batch that is needed. */
  readonly finalNotes?: () => readonly Note[];
}

/** Returns the notes so far that report series or digits which are missing because devices share a column. */
export function lossesOf({ notes = [], finalNotes }: ResultNotes): readonly Note[] {
  return [...notes, ...(finalNotes?.() ?? [])].filter(
    ({ kind }) => kind === "outnumberedType" || kind === "roundedIntegers",
  );
}
