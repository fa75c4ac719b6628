import { RingtideError } from "@ringtide/common";
import { type HttpCallResponse, isTransient } from "@ringtide/common/node/http";

interface RemoteException {
  readonly exception?: string;
  readonly message?: string;
}

/** Extracts the exception from the error response of a name node or data node. */
export function exceptionIn({ bytes }: Pick<HttpCallResponse, "bytes">): RemoteException {
  try {
    const answer = JSON.parse(new TextDecoder().decode(bytes)) as { readonly RemoteException?: RemoteException };
    return answer.RemoteException ?? {};
  } catch {
    return {}; // the response may be from a proxy
  }
}

/** Converts an error response to a RingtideError. */
export function hdfsRefusal(what: string, answer: HttpCallResponse): RingtideError {
  const { exception = `status ${answer.status}`, message = "" } = exceptionIn(answer);
  const text = `${what}: ${exception}${message === "" ? "" : `: ${message.split("\n")[0]}`}`;
  if (exception === "StandbyException" || exception === "RetriableException" || exception === "SafeModeException")
    return new RingtideError("OVERLOADED", text);
  if (answer.status === 401 || exception === "SecurityException" || exception === "InvalidToken")
    return new RingtideError(
      "UNAUTHENTICATED",
      `${text}. Set HADOOP_USER_NAME, or point HADOOP_TOKEN_FILE_LOCATION to a file with a valid delegation token. If HADOOP_TOKEN is set, it overrides that file`,
    );
  if (exception === "AccessControlException")
    return new RingtideError(
      "NO_PERMISSION",
      `${text}. The user must own the directory or have write permission for it`,
    );
  if (exception === "DSQuotaExceededException" || exception === "NSQuotaExceededException")
    return new RingtideError("DISK_FULL", text);
  // Hadoop returns 403 for any IOException, including when no data node has registered yet.
  if (isTransient(answer.status) || answer.status === 403) return new RingtideError("OVERLOADED", text);
  return new RingtideError("UNSUPPORTED", text);
}
