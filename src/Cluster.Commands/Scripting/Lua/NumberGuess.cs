namespace Cluster.Commands.Scripting.Lua;

/// <summary>
/// The guess that a name or an expression is always a number. It holds until the source refutes it, or one that it rests on.
/// All variables of one name share a guess, so no scopes are needed.
/// </summary>
internal sealed class NumberGuess
{
    private readonly List<NumberGuess> _dependents = [];

    /// <summary>Final once the whole source is parsed.</summary>
    public bool Holds { get; private set; } = true;

    /// <summary>For the result of arithmetic. With anything but numbers, a metamethod could return any value.</summary>
    public static NumberGuess? OfBoth(NumberGuess? left, NumberGuess? right) =>
        left is null || right is null ? null : new NumberGuess().RestOn(left).RestOn(right);

    /// <param name="ground">Null for a value of any type.</param>
    public NumberGuess RestOn(NumberGuess? ground)
    {
        if (ground is { Holds: true }) ground._dependents.Add(this);
        else Refute();
        return this;
    }

    private void Refute()
    {
        for (var refuted = new Stack<NumberGuess>([this]); refuted.TryPop(out var guess); guess._dependents.Clear())
        {
            guess.Holds = false;
            guess._dependents.ForEach(refuted.Push);
        }
    }
}
