/** The manual does not determine the result of a query, so the generator draws another one. */
export class Unspecified extends Error {}
