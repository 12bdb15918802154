namespace Cluster.Scenarios.Life.Machines;

/// <summary>A user that each node has in a file of its own. The operator changes its password in one of them, or by a command.</summary>
internal sealed class FileUser
{
    public const string Name = "auditor";

    private const string FirstPassword = "from-the-founding";

    private readonly List<string> _former = [];

    /// <summary>The only one that may sign in, whatever the nodes' files say.</summary>
    public string Password { get; private set; } = FirstPassword;

    public IReadOnlyList<string> FormerPasswords => _former;

    /// <summary>A new node always gets the file of the founding, which may be stale. Returns its path.</summary>
    public static string Install(NodeMachine node) => Write(node, FirstPassword);

    /// <summary>Returns the file's path.</summary>
    public static string Write(NodeMachine node, string password)
    {
        string file = Path.Combine(node.Machine.Home, "users.acl");
        File.WriteAllText(file, $"user {Name} on >{password} +ping http:view\n");
        return file;
    }

    public void HasChangedTo(string password)
    {
        _former.Add(Password);
        Password = password;
    }
}
