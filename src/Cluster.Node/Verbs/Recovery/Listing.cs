using System.Text.Json.Nodes;

namespace Cluster.Node.Verbs.Recovery;

/// <summary>The output of a restore into a cluster, or of an undo: a line for each item, and the totals.</summary>
/// <typeparam name="TState">What is said of an item. Its names are the words of the output.</typeparam>
internal sealed class Listing<TState>(TextWriter output, bool isJson)
    where TState : struct, Enum
{
    private readonly Dictionary<TState, long> _totals = [];

    public long this[TState state] => _totals.GetValueOrDefault(state);

    public bool IsEmpty => _totals.Values.All(total => total == 0);

    public void Count(TState state, long items = 1) => _totals[state] = this[state] + items;

    public void Show(TState state, string item, string? reason)
    {
        if (isJson) output.WriteLine(new JsonObject { ["state"] = WordOf(state), ["item"] = item, ["reason"] = reason }.ToJsonString());
        else output.WriteLine($"{WordOf(state),-10} {item}{(reason is null ? "" : $": {reason}")}");
    }

    /// <summary>For example "3 missing, 1 different".</summary>
    public string Totals()
    {
        string[] parts = [.. Enum.GetValues<TState>().Where(state => this[state] > 0).Select(state => $"{this[state]} {WordOf(state)}")];
        return parts.Length == 0 ? "nothing found" : string.Join(", ", parts);
    }

    /// <summary>A line about the whole job. In JSON it has the totals so far.</summary>
    /// <param name="isLast">The job has run to its end. JSON marks that line, because a failure has the exit code of conflicts.</param>
    public void Say(string text, bool isLast = false)
    {
        if (!isJson)
        {
            output.WriteLine(text);
            return;
        }

        var totals = new JsonObject();
        foreach (var state in Enum.GetValues<TState>()) totals[WordOf(state)] = this[state];
        var line = new JsonObject { ["text"] = text, ["totals"] = totals };
        if (isLast) line["isLast"] = true;
        output.WriteLine(line.ToJsonString());
    }

    private static string WordOf(TState state) => state.ToString().ToLowerInvariant();
}
