import { RingtideError } from "@ringtide/common";
import { type HttpAnswer, isTransient } from "./http-call.ts";

interface RemoteException {
  readonly exception?: string;
  readonly message?: string;
}

/** What a name node or data node says when it refuses. */
export function exceptionIn({ bytes }: Pick<HttpAnswer, "bytes">): RemoteException {
  try {
    const answer = JSON.parse(new TextDecoder().decode(bytes)) as { readonly RemoteException?: RemoteException };
    return answer.RemoteException ?? {};
  } catch {
    return {}; // a proxy may have answered
  }
}

/** The error for an answer that is none. */
export function hdfsRefusal(what: string, answer: HttpAnswer): RingtideError {
  const { exception = `status ${answer.status}`, message = "" } = exceptionIn(answer);
  const text = `${what}: ${exception}${message === "" ? "" : `: ${message.split("\n")[0]}`}`;
  if (exception === "StandbyException" || exception === "RetriableException" || exception === "SafeModeException")
    return new RingtideError("OVERLOADED", text);
  if (answer.status === 401 || exception === "SecurityException" || exception === "InvalidToken")
    return new RingtideError(
      "UNAUTHENTICATED",
      `${text}. Set HADOOP_USER_NAME, or put a valid delegation token into the file that HADOOP_TOKEN_FILE_LOCATION names. HADOOP_TOKEN, if set, is used instead of that file`,
    );
  if (exception === "AccessControlException")
    return new RingtideError(
      "NO_PERMISSION",
      `${text}. The user has to own the folder, or to be allowed to write there`,
    );
  if (exception === "DSQuotaExceededException" || exception === "NSQuotaExceededException")
    return new RingtideError("DISK_FULL", text);
  // Hadoop answers any IOException with 403, also while no data node has registered yet.
  if (isTransient(answer.status) || answer.status === 403) return new RingtideError("OVERLOADED", text);
  return new RingtideError("UNSUPPORTED", text);
}
