namespace Cluster.Client.Subscriptions;

/// <summary>What the application has registered, with its source and target opened.</summary>
internal sealed record Definition<TChange, TWriter>(
    string Name, Source<TChange> Source, bool IsFromNow, ITarget<TWriter> Target, Func<TWriter, Task>? Reset,
    Func<TChange, TWriter, SubscriptionContext, Task> Handle)
{
    public string Slot => $"subscription-{Name}";

    /// <summary>A stored cursor is valid only for the same text.</summary>
    public string SourceText => IsFromNow ? $"{Source.Description} from now" : Source.Description;

    /// <summary>A new copy gives the results that the changes would have given, so the subscription may take one unasked.</summary>
    public bool CanRebuild => Reset is not null && !IsFromNow;

    public string Rules => $"{Rights.Common} feed:{Slot} {Source.Rules} {Target.Rules}";

    public void RefuseOwnSource(Written written)
    {
        if (!Source.Delivers(written)) return;
        throw new InvalidOperationException(
            $"The handler writes to its own source, the {Source.Description}, so each write could cause another. Write elsewhere.");
    }
}
