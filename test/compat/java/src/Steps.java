/** Runs named checks, prints one line for each, and tracks whether any failed. */
final class Steps {
  interface Action {
    void run() throws Exception;
  }

  interface Question {
    String ask() throws Exception;
  }

  private int failed;

  /** Expects this result. */
  void same(String name, String expected, Question question) {
    String got;
    try {
      got = question.ask();
    } catch (Exception error) {
      got = "" + error;
    }
    report(name, expected, got, expected.equals(got));
  }

  /** Expects no exception. */
  void passes(String name, Action action) {
    same(
        name,
        "done",
        () -> {
          action.run();
          return "done";
        });
  }

  /** Expects an exception that contains the message. */
  void fails(String name, String message, Action action) {
    String got = "no error";
    try {
      action.run();
    } catch (Exception error) {
      got = "" + error;
    }
    report(
        name, "an error with " + message, got, got.toLowerCase().contains(message.toLowerCase()));
  }

  private void report(String name, String expected, String got, boolean isRight) {
    if (!isRight) failed++;
    String line =
        isRight ? "ok " + name : "FAILED " + name + ": expected " + expected + " got " + got;
    System.out.println(line.replace("\n", " / "));
  }

  /** Exits, after printing a line that tells the runner that all checks have run. */
  void exit() {
    System.out.println("end");
    System.exit(failed == 0 ? 0 : 1);
  }
}
