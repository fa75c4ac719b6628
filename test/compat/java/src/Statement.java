import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * An SQL statement with its expected result: nothing, lines of a table, or a line that begins
 * with "! " for an error.
 */
record Statement(String name, String sql, List<String> answer) {
  static List<Statement> read(String file, String group) throws IOException {
    String text = Files.readString(Path.of(file)).replace("$SG", group).strip();
    List<Statement> all = new ArrayList<>();
    for (String block : text.split("\n\n+")) {
      List<String> lines = block.lines().toList();
      all.add(
          new Statement(lines.get(0).substring(2), lines.get(1), lines.subList(2, lines.size())));
    }
    return all;
  }

  Statement withoutTypes() {
    String names =
        String.join("\n", answer).replaceAll(":(BOOLEAN|INT32|INT64|FLOAT|DOUBLE|TEXT)", "");
    return new Statement(name, sql, names.lines().toList());
  }

  interface Client {
    /**
     * Runs the statement. Returns the lines of the table, none for a statement without a result.
     */
    List<String> run(String sql) throws Exception;
  }

  void check(Steps steps, Client client) {
    if (!answer.isEmpty() && answer.get(0).startsWith("! ")) {
      steps.fails(name, answer.get(0).substring(2), () -> client.run(sql));
    } else {
      steps.same(name, String.join("\n", answer), () -> String.join("\n", client.run(sql)));
    }
  }
}
