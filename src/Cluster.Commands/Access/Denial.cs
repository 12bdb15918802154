namespace Cluster.Commands.Access;

/// <summary>In rising order of how far the check came.</summary>
internal enum DenialReason
{
    Command,
    Database,
    Key,
    Channel,

    /// <summary>The patterns of SORT can name any key, so they need the permission to read all keys.</summary>
    SortPattern,
}

/// <summary>Why a user may not run a command.</summary>
/// <param name="Command">The subcommand, if there is one.</param>
/// <param name="Argument">The index of the database (0 for the selected one), the key, the channel or the option of SORT.</param>
internal readonly record struct Denial(DenialReason Reason, CommandInfo Command, int Argument)
{
    /// <summary>The text without an error code.</summary>
    /// <param name="namesObject">False leaves out the key or channel, which may be long or confidential.</param>
    public string Describe(string user, CommandArguments arguments, bool namesObject)
    {
        string kind = Reason == DenialReason.Key ? "key" : "channel";
        return Reason switch
        {
            DenialReason.Command => $"User {user} has no permissions to run the '{Command.Name}' command",
            DenialReason.SortPattern =>
                $"{arguments.Text(Argument).ToUpperInvariant()} option of SORT denied due to insufficient ACL permissions.",
            DenialReason.Database when namesObject => $"User {user} has no permissions to access database {arguments.Text(Argument)}",
            DenialReason.Database => "No permissions to access database",
            _ when namesObject => $"User {user} has no permissions to access the '{arguments.Text(Argument)}' {kind}",
            _ => $"No permissions to access a {kind}",
        };
    }
}
