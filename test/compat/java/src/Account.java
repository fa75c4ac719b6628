/** The credentials that the checks log in with. */
final class Account {
  static final String USER = System.getenv().getOrDefault("COMPAT_USER", "root");
  static final String PASSWORD = System.getenv().getOrDefault("COMPAT_PASSWORD", "root");

  private Account() {}
}
